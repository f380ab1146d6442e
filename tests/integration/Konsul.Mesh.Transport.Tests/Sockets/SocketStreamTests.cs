using System.Net.Sockets;
using Konsul.Mesh.Transport.Sockets;

namespace Konsul.Mesh.Transport.Tests.Sockets;

public sealed class SocketStreamTests
{
    public static TheoryData<string> Kinds => SocketTransportTests.Kinds;

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task EndPoints_OfAnAcceptedConnection_MirrorTheClients(string kind)
    {
        await using var pair = await Pair.OpenAsync(kind);

        Assert.Equal((pair.Peer.LocalEndPoint, pair.Peer.RemoteEndPoint), (pair.Own.RemoteEndPoint, pair.Own.LocalEndPoint));
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Peek_BeforeDataWithDataAndAtTheEnd_ConsumesNothing(string kind)
    {
        await using var pair = await Pair.OpenAsync(kind);
        var buffer = new byte[10];
        Assert.Equal(-1, pair.Own.Peek(buffer));

        await pair.Peer.SendAsync("ab"u8.ToArray());
        Assert.Equal(0, await pair.Own.ReadAsync(Memory<byte>.Empty));
        Assert.Equal(2, pair.Own.Peek(buffer));
        Assert.Equal(2, await pair.Own.ReadAsync(buffer));

        var waiting = pair.Own.ReadAsync(Memory<byte>.Empty).AsTask();
        Assert.False(waiting.IsCompleted);
        pair.Peer.Shutdown(SocketShutdown.Send);
        await waiting;
        Assert.Equal(0, pair.Own.Peek(buffer));
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Reset_OfAConnection_IsAnErrorForThePeer(string kind)
    {
        await using var pair = await Pair.OpenAsync(kind);

        pair.Own.Reset();

        var error = await Assert.ThrowsAsync<SocketException>(() => pair.Peer.ReceiveAsync(new byte[1]));
        Assert.Equal(SocketError.ConnectionReset, error.SocketErrorCode);
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Dispose_OfAConnection_IsAnOrdinaryEndForThePeer(string kind)
    {
        await using var pair = await Pair.OpenAsync(kind);

        await pair.Own.DisposeAsync();

        Assert.Equal(0, await pair.Peer.ReceiveAsync(new byte[1]));
        Assert.False(pair.Own.TryGetOption(1, 4, new byte[4]));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(10_000_000)]
    public async Task WriteLast_OfAnySize_IsFollowedByFinAndReadingGoesOn(int size)
    {
        await using var pair = await Pair.OpenAsync("loops");

        var writing = ((LoopStream)pair.Own).WriteLastAsync(new byte[size]).AsTask();

        var (buffer, total) = (new byte[100_000], 0);
        while (await pair.Peer.ReceiveAsync(buffer) is var count and > 0)
        {
            total += count;
        }

        await writing;
        Assert.Equal(size, total);
        await pair.Peer.SendAsync(new byte[1]);
        Assert.Equal(1, await pair.Own.ReadAsync(buffer));
    }

    [Fact]
    public async Task Read_AfterTheLoopsStoppedUnderAStreamThatNeverWaited_Fails()
    {
        await using var pair = await Pair.OpenAsync("loops");

        await pair.CloseTransportAsync();

        await Assert.ThrowsAsync<ObjectDisposedException>(async () => await pair.Own.ReadExactlyAsync(new byte[1]));
        Assert.Equal(0, await pair.Peer.ReceiveAsync(new byte[1]));
    }
}
