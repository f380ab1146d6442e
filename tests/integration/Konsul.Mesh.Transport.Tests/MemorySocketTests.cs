using System.Net;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Sockets;

namespace Konsul.Mesh.Transport.Tests;

public sealed class MemorySocketTests : IDisposable
{
    private readonly BufferBudget _budget = new();
    private readonly MemorySocket _engine;
    private readonly MemorySocket _app;

    public MemorySocketTests()
    {
        var address = new IPEndPoint(IPAddress.Loopback, 0);
        (_engine, _app) = MemorySocket.CreatePair(address, address, _budget);
    }

    public void Dispose()
    {
        _engine.Dispose();
        _app.Dispose();
    }

    [Theory]
    [InlineData(1, true)]
    [InlineData(2, false)]
    public async Task Bytes_InPiecesOfAnySize_ArriveInOrderAndHoldNoBlock(int seed, bool isToEngine)
    {
        var (writer, reader) = isToEngine ? (_app, _engine) : (_engine, _app);
        var (sent, received) = (new byte[2_000_000], new byte[2_000_001]);
        var (writeSizes, readSizes) = (new Random(seed), new Random(-seed));
        writeSizes.NextBytes(sent);

        var writing = Task.Run(async () =>
        {
            for (int start = 0, count; start < sent.Length; start += count)
            {
                count = Math.Min(sent.Length - start, writeSizes.Next(1 << writeSizes.Next(19)));
                await writer.WriteAsync(sent.AsMemory(start, count));
            }

            writer.ShutdownSend();
        });
        var total = 0;
        for (var hasEnded = false; !hasEnded;)
        {
            var size = Math.Min(received.Length - total, readSizes.Next(1 << readSizes.Next(18)));
            var count = await reader.ReadAsync(received.AsMemory(total, size));
            hasEnded = count == 0 && size > 0;
            total += count;
        }

        await writing;
        Assert.True(sent.AsSpan().SequenceEqual(received.AsSpan(0, total)));
        Assert.Equal(0, _budget.Pool.Lent);
    }

    [Fact]
    public async Task Write_BeyondTheCapacity_WaitsAndFailsWhenTheReaderCloses()
    {
        var writing = _app.WriteAsync(new byte[1_000_000]).AsTask();
        Assert.False(writing.IsCompleted);

        _engine.Dispose();

        await Assert.ThrowsAsync<IOException>(() => writing);
        Assert.Equal(0, _budget.Pool.Lent);
    }

    [Fact]
    public async Task CanceledWrite_DoesNotPassForACompleteStream()
    {
        using var cancel = new CancellationTokenSource();
        var writing = _app.WriteAsync(new byte[1_000_000], cancel.Token).AsTask();

        await cancel.CancelAsync();

        await Assert.ThrowsAsync<OperationCanceledException>(() => writing);
        await Assert.ThrowsAsync<IOException>(() => _engine.CopyToAsync(Stream.Null));
    }

    [Fact]
    public async Task CanceledRead_LosesNoBytes()
    {
        using var cancel = new CancellationTokenSource();
        var buffer = new byte[4];
        var reading = _app.ReadAsync(buffer, cancel.Token).AsTask();

        await cancel.CancelAsync();
        await _engine.WriteAsync("ping"u8.ToArray());

        await Assert.ThrowsAsync<OperationCanceledException>(() => reading);
        Assert.Equal(4, _app.Peek(buffer));
        Assert.Equal(4, await _app.ReadAsync(buffer));
    }

    [Fact]
    public async Task Engine_ContinuesOnTheWritersThreadWithoutItsAsyncLocals()
    {
        var local = new AsyncLocal<string>();
        (int Thread, string? Local) seen = default;

        var writerThread = await Task.Run(async () =>
        {
            var reading = _engine.ReadAsync(new byte[1]);
            reading.GetAwaiter().UnsafeOnCompleted(() => seen = (Environment.CurrentManagedThreadId, local.Value));
            local.Value = "request";
            await _app.WriteAsync(new byte[1]);
            return Environment.CurrentManagedThreadId;
        });

        Assert.Equal((writerThread, null), seen);
    }
}
