using System.Security.Cryptography;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Mux;

namespace Konsul.Mesh.Transport.Tests.Mux;

public sealed class MuxConnectionTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(30);

    [Fact]
    public async Task Streams_ManyAtOnce_EachCarriesItsOwnBytesBothWays()
    {
        await using var link = await TestLink.StartAsync();
        var all = new List<Task>();
        for (var i = 0; i < 50; i++)
        {
            var (caller, called) = await link.OpenAsync();
            all.Add(EchoAsync(called));
            all.Add(AskAsync(caller, RandomNumberGenerator.GetBytes(i * 20_000)));
        }

        await Task.WhenAll(all).WaitAsync(Limit);
        await Eventually.HoldsAsync("no stream is left", () => Task.FromResult(
            link.Caller.OpenStreams + link.Called.OpenStreams is var left and > 0 ? $"{left} are open" : null));

        static async Task AskAsync(MuxStream stream, byte[] sent)
        {
            var sending = Task.Run(async () =>
            {
                await stream.WriteAsync(sent);
                stream.End();
            });
            using var came = new MemoryStream();
            await stream.CopyToAsync(came);
            await sending;
            Assert.Equal(sent, came.ToArray());
        }

        static async Task EchoAsync(MuxStream stream)
        {
            await stream.CopyToAsync(stream);
            stream.End();
        }
    }

    [Fact]
    public async Task Write_PeerDoesNotRead_BlocksOnlyThatStream()
    {
        await using var link = await TestLink.StartAsync();
        var (silent, deaf) = await link.OpenAsync();
        var (caller, called) = await link.OpenAsync();

        var waiting = silent.WriteAsync(new byte[1_000_000]).AsTask();
        await caller.WriteAsync("hello"u8.ToArray());

        Assert.Equal(5, await called.ReadAsync(new byte[100]).AsTask().WaitAsync(Limit));
        Assert.False(waiting.IsCompleted);
        var rest = 1_000_000;
        while (rest > 0)
        {
            rest -= await deaf.ReadAsync(new byte[50_000]);
        }

        await waiting.WaitAsync(Limit);
    }

    [Fact]
    public async Task Read_Canceled_LosesNothing()
    {
        await using var link = await TestLink.StartAsync();
        var (caller, called) = await link.OpenAsync();
        using var giveUp = new CancellationTokenSource();
        var reading = called.ReadAsync(new byte[10], giveUp.Token).AsTask();

        await giveUp.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => reading);
        await caller.WriteAsync("all"u8.ToArray());

        Assert.Equal(3, await called.ReadAsync(new byte[10]).AsTask().WaitAsync(Limit));
    }

    [Fact]
    public async Task Write_Canceled_EndsTheStreamAndNoOther()
    {
        await using var link = await TestLink.StartAsync();
        var (caller, called) = await link.OpenAsync();
        var (other, _) = await link.OpenAsync();
        using var giveUp = new CancellationTokenSource();
        var writing = caller.WriteAsync(new byte[1_000_000], giveUp.Token).AsTask();

        await giveUp.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => writing);
        await Assert.ThrowsAsync<MuxException>(() => called.CopyToAsync(Stream.Null).WaitAsync(Limit));
        await other.WriteAsync(new byte[10]);
    }

    [Fact]
    public async Task Response_BeforeTheRequestHasEnded_IsReadToItsEnd()
    {
        await using var link = await TestLink.StartAsync();
        var (caller, called) = await link.OpenAsync();
        var sending = caller.WriteAsync(new byte[1_000_000]).AsTask();

        await called.WriteAsync("enough"u8.ToArray());
        called.End();
        await called.DisposeAsync();

        await Assert.ThrowsAsync<MuxException>(() => sending.WaitAsync(Limit));
        using var answer = new MemoryStream();
        await caller.CopyToAsync(answer).WaitAsync(Limit);
        Assert.Equal(6, answer.Length);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Close_LikeASocket_LosesNothingThatWasSentUnlessItIsAborted(bool aborts)
    {
        await using var link = await TestLink.StartAsync();
        var (caller, called) = await link.OpenAsync();
        await caller.WriteAsync("last words"u8.ToArray());

        if (aborts)
        {
            caller.Abort();
        }

        await caller.DisposeAsync();
        await Eventually.HoldsAsync("the stream is over", () => Task.FromResult(link.Called.OpenStreams > 0 ? "open" : null));

        using var came = new MemoryStream();
        var error = await Record.ExceptionAsync(() => called.CopyToAsync(came));
        Assert.Equal(aborts ? (0L, true) : (10L, false), (came.Length, error is MuxException));
    }

    [Fact]
    public async Task Refuse_IsToldToTheCaller()
    {
        await using var link = await TestLink.StartAsync();
        var (caller, called) = await link.OpenAsync();
        var reading = caller.ReadAsync(new byte[10]).AsTask();

        called.Refuse();

        Assert.Equal(MuxCode.Refused, (await Assert.ThrowsAsync<MuxException>(() => reading.WaitAsync(Limit))).Code);
    }

    [Fact]
    public async Task Leave_OfTheCalledEnd_EndsTheLinkAfterItsLastStream()
    {
        await using var link = await TestLink.StartAsync();
        var (caller, called) = await link.OpenAsync();

        link.Called.Leave();
        await link.WasAsked.Task.WaitAsync(Limit);

        Assert.Null(link.Caller.TryOpen());
        await called.WriteAsync("still here"u8.ToArray());
        Assert.Equal(10, await caller.ReadAsync(new byte[20]).AsTask().WaitAsync(Limit));
        Assert.False(link.CallerOver.IsCompleted || link.CalledOver.IsCompleted);
        await caller.DisposeAsync();
        await Task.WhenAll(link.CallerOver, link.CalledOver).WaitAsync(Limit);
    }

    [Fact]
    public async Task Connection_Lost_FailsPendingOperations()
    {
        await using var link = await TestLink.StartAsync();
        var (caller, called) = await link.OpenAsync();
        var reading = caller.ReadAsync(new byte[10]).AsTask();
        var writing = called.WriteAsync(new byte[1_000_000]).AsTask();
        await reading.WaitAsync(Limit);
        reading = called.ReadAsync(new byte[10]).AsTask();

        link.Caller.Dispose();

        Assert.Equal(MuxCode.Lost, (await Assert.ThrowsAsync<MuxException>(() => reading.WaitAsync(Limit))).Code);
        await Assert.ThrowsAsync<MuxException>(() => writing.WaitAsync(Limit));
        await Assert.ThrowsAsync<MuxException>(() => called.CopyToAsync(Stream.Null));
    }

    [Fact]
    public async Task Garbage_ClosesTheLinkWithAReason()
    {
        var (caller, called) = await TestLink.ConnectAsync();
        await using var garbage = caller;
        using var link = new MuxConnection(called, new MuxOptions(new BufferBudget()), TimeProvider.System, _ => { });
        var over = link.RunAsync();

        await garbage.WriteAsync("GET / HTTP/1.1\r\n\r\n"u8.ToArray());

        using var said = new MemoryStream();
        await garbage.CopyToAsync(said).WaitAsync(Limit);
        await over.WaitAsync(Limit);
        Assert.Equal(new byte[] { 7, 2, 0, 0, 0, 0, 0, 0 }, said.ToArray()[^8..]);
        Assert.Equal(MuxCode.Violation, link.Failure);
    }

    [Fact]
    public async Task Peer_IgnoresPings_IsDisconnected()
    {
        var time = new ManualTimeProvider();
        var (caller, called) = await TestLink.ConnectAsync();
        await using var deaf = called;
        using var link = new MuxConnection(caller, new MuxOptions(new BufferBudget()) { TransportTime = time }, TimeProvider.System);
        var over = link.RunAsync();
        var reading = link.TryOpen()!.ReadAsync(new byte[10]).AsTask();

        time.Advance(TimeSpan.FromSeconds(15));
        Assert.False(over.IsCompleted);
        time.Advance(TimeSpan.FromSeconds(5));

        await over.WaitAsync(Limit);
        await Assert.ThrowsAsync<MuxException>(() => reading);
    }

    [Fact]
    public async Task Ping_ThatWasAnsweredBeforeAnIdleTime_IsNotHeldAgainstTheNextCall()
    {
        var time = new ManualTimeProvider();
        var (caller, called) = await TestLink.ConnectAsync();
        await using var peer = called;
        using var link = new MuxConnection(caller, new MuxOptions(new BufferBudget()) { TransportTime = time }, time);
        _ = link.RunAsync();
        var first = link.TryOpen()!;
        time.Advance(TimeSpan.FromSeconds(15));
        byte[] helloAndReply = [0, 0, 0, 0, 0, 0, 0, 0, 6, 1, 0, 0, 0, 0, 0, 0];
        await peer.WriteAsync(helloAndReply);
        await Eventually.HoldsAsync("the reply arrives", () => Task.FromResult(link.HeardAt == time.GetTimestamp()));
        await first.DisposeAsync();
        time.Advance(TimeSpan.FromSeconds(20));

        await using var second = link.TryOpen()!;
        time.Advance(TimeSpan.FromSeconds(5));

        Assert.Null(link.Failure);
    }

    [Fact]
    public async Task Link_WithoutStreams_IsEndedByItsCaller()
    {
        var time = new ManualTimeProvider();
        await using var link = await TestLink.StartAsync(new MuxOptions(new BufferBudget()) { TransportTime = time });
        var (caller, called) = await link.OpenAsync();
        await caller.DisposeAsync();
        await called.DisposeAsync();

        // An open stream would trigger a keepalive ping, which this clock would time out.
        await Eventually.HoldsAsync("no stream is open", () => Task.FromResult(link.Caller.OpenStreams + link.Called.OpenStreams == 0));
        time.Advance(TimeSpan.FromSeconds(85));
        Assert.False(link.CallerOver.IsCompleted);
        time.Advance(TimeSpan.FromSeconds(5));

        await Task.WhenAll(link.CallerOver, link.CalledOver).WaitAsync(Limit);
    }
}
