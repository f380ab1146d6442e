using Konsul.Mesh.Transport.Loops;
using Konsul.Mesh.Transport.Sockets;
using Konsul.Mesh.Transport.Tests.Loops;

namespace Konsul.Mesh.Transport.Tests.Sockets;

public sealed class LoopStreamTests
{
    [Fact]
    public async Task Read_OfAConnectionThatStaysOnItsLoop_GoesOnThere()
    {
        await using var pair = await Pair.OpenAsync("loops");
        var stream = (LoopStream)pair.Own;

        Assert.False(await IsOnLoopAfterReadAsync());
        stream.StaysOnLoop = true;
        Assert.True(await IsOnLoopAfterReadAsync());

        async Task<bool> IsOnLoopAfterReadAsync()
        {
            var reading = ReadAsync();
            await pair.Peer.SendAsync(new byte[1]);
            var isOnLoop = await reading;
            await Task.Yield();
            return isOnLoop;
        }

        async Task<bool> ReadAsync()
        {
            _ = await stream.ReadAsync(new byte[10]);
            return stream.Loop.IsCurrent;
        }
    }

    [Fact]
    public async Task Read_OfAPeerThatNeverStops_YieldsTheLoop()
    {
        await using var pair = await Pair.OpenAsync("loops");
        var stream = (LoopStream)pair.Own;
        stream.StaysOnLoop = true;
        using var end = new CancellationTokenSource();
        var sending = Task.Run(async () =>
        {
            var bytes = new byte[500_000];
            do
            {
                await pair.Peer.SendAsync(bytes);
            }
            while (!end.IsCancellationRequested);
        });
        var reading = ReadAsync();

        // Each needs a turn of its own.
        for (var i = 0; i < 200; i++)
        {
            var turn = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            stream.Loop.Schedule(_ => turn.SetResult(), null);
            await turn.Task.WaitAsync(TimeSpan.FromSeconds(30));
        }

        await end.CancelAsync();
        await sending;
        pair.Peer.Dispose();
        Assert.NotEqual(0, await reading);

        async Task<long> ReadAsync()
        {
            // So little at a time that there is always more.
            var buffer = new byte[64];
            var total = 0L;
            while (await stream.ReadAsync(buffer) is var count and > 0)
            {
                total += count;
            }

            return total;
        }
    }

    /// <summary>A loop batches its socket calls. A read that is canceled while queued must not consume the next read's data.</summary>
    [Fact]
    public async Task Read_CanceledBeforeItsSystemCall_LosesNothing()
    {
        await using var pair = await Pair.OpenAsync("loops");
        var stream = (LoopStream)pair.Own;
        await pair.Peer.SendAsync(new byte[] { 1, 2, 3 });
        var reading = await stream.Loop.RunAsync(() =>
        {
            using var end = new CancellationTokenSource();
            var read = stream.ReadAsync(new byte[10], end.Token).AsTask();
            end.Cancel();
            return read;
        });

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => reading);
        var buffer = new byte[10];
        Assert.Equal(3, await stream.ReadAsync(buffer));
        Assert.Equal([1, 2, 3], buffer[..3]);
    }

    [Fact]
    public async Task Dispose_WithABatchedCallPending_EndsIt()
    {
        await using var pair = await Pair.OpenAsync("loops");
        var stream = (LoopStream)pair.Own;
        var (reading, writing) = await stream.Loop.RunAsync(() =>
        {
            var both = (stream.ReadAsync(new byte[10]).AsTask(), stream.WriteAsync(new byte[10]).AsTask());
            stream.Dispose();
            return both;
        });

        await Assert.ThrowsAnyAsync<IOException>(() => reading.WaitAsync(TimeSpan.FromSeconds(30)));
        await Assert.ThrowsAnyAsync<IOException>(() => writing.WaitAsync(TimeSpan.FromSeconds(30)));
    }

    /// <summary>A spurious completion would make the caller rent a buffer for an idle connection.</summary>
    [Fact]
    public async Task Read_ZeroBytesAfterDraining_Waits()
    {
        await using var pair = await Pair.OpenAsync("loops");
        var stream = (LoopStream)pair.Own;
        for (var i = 0; i < 20; i++)
        {
            await pair.Peer.SendAsync(new byte[4]);

            // The buffer is exactly full, so the count does not reveal that the socket is drained.
            await stream.ReadExactlyAsync(new byte[4]);
            for (var turn = 0; turn < i; turn++)
            {
                await stream.Loop.RunAsync(() => { });
            }

            using var end = new CancellationTokenSource();
            var looking = stream.ReadAsync(Memory<byte>.Empty, end.Token).AsTask();
            await stream.Loop.RunAsync(() => { });
            Assert.False(looking.IsCompleted);
            await end.CancelAsync();
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => looking);
        }
    }

    [Fact]
    public async Task Dispose_OfTheLoops_EndsPendingOperations()
    {
        await using var pair = await Pair.OpenAsync("loops");
        var reading = pair.Own.ReadAsync(new byte[1]).AsTask();

        await pair.CloseTransportAsync();

        await Assert.ThrowsAnyAsync<IOException>(() => reading.WaitAsync(TimeSpan.FromSeconds(30)));
        Assert.Null(EventLoop.Current);
    }
}
