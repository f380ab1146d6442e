using System.Net.Sockets;
using System.Text;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Connections;
using Konsul.Mesh.Transport.Sockets;
using Konsul.Mesh.Transport.Tests.Sockets;

namespace Konsul.Mesh.Transport.Tests.Connections;

public sealed class StreamConnectionTests
{
    private static readonly TimeSpan LingerInterval = TimeSpan.FromSeconds(1);

    public static TheoryData<string> Kinds => SocketTransportTests.Kinds;

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Close_PeerSendsBeforeItReadTheLastFrame_IsNotReset(string kind)
    {
        var time = new ManualTimeProvider();
        await using var pair = await Pair.OpenAsync(kind);
        var connection = new StreamConnection(pair.Own, pair.Own, "1", shared: true, time);
        await connection.Output.WriteAsync("goaway"u8.ToArray());
        await pair.Peer.SendAsync("late"u8.ToArray());

        var closing = connection.DisposeAsync().AsTask();
        await time.ArmedAsync(LingerInterval);

        Assert.False(closing.IsCompleted);
        await pair.Peer.SendAsync("later"u8.ToArray());
        Assert.Equal("goaway", await ReadToEndAsync(pair.Peer));
        pair.Peer.Shutdown(SocketShutdown.Send);
        await closing;
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Close_PeerStaysSilentAndOpen_EndsAfterAWhile(string kind)
    {
        var time = new ManualTimeProvider();
        await using var pair = await Pair.OpenAsync(kind);
        var connection = new StreamConnection(pair.Own, pair.Own, "1", shared: true, time);

        var closing = connection.DisposeAsync().AsTask();
        await time.FireAsync(LingerInterval);

        await closing;
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Abort_WithAPendingRead_EndsTheConnection(string kind)
    {
        await using var pair = await Pair.OpenAsync(kind);
        var connection = new StreamConnection(pair.Own, pair.Own, "1", shared: false, TimeProvider.System);
        var reading = connection.Input.ReadAsync().AsTask();

        connection.Abort();

        // The runtime's NetworkStream shuts its socket down before closing it, so the read may see EOF first.
        var error = await Record.ExceptionAsync(() => reading.WaitAsync(TimeSpan.FromSeconds(30)));
        if (kind == "runtime" && error is null)
            Assert.True(await reading is { IsCompleted: true, Buffer.IsEmpty: true });
        else
            Assert.IsAssignableFrom<IOException>(error);
        Assert.Equal("", await ReadToEndAsync(pair.Peer));
        await Eventually.HoldsAsync("whoever serves it is told", () => Task.FromResult(connection.ConnectionClosed.IsCancellationRequested));
        await connection.DisposeAsync();
    }

    /// <summary>An idle test needs only one loop, so a connection on the other one migrates with its next request.</summary>
    [Fact]
    public async Task Read_OnALoopThatIsNotNeeded_MigratesWithAllBytes()
    {
        await using var transport = Pair.Transport("loops");
        using var listener = new TestListener(transport);
        var moved = 0;
        while (moved < 3)
        {
            // Connections alternate between the loops.
            using var peer = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            await peer.ConnectAsync(listener.EndPoint);
            var stream = (LoopStream)await listener.AcceptAsync();
            var before = stream.Loop.Index;
            await using var connection = new StreamConnection(stream, stream, "1", shared: false, TimeProvider.System);
            for (var i = 0; i < 3; i++)
            {
                var reading = connection.Input.ReadAsync().AsTask();
                await peer.SendAsync("ping"u8.ToArray());
                var buffer = (await reading.WaitAsync(TimeSpan.FromSeconds(30))).Buffer;
                Assert.Equal("ping", Encoding.ASCII.GetString(buffer));
                connection.Input.AdvanceTo(buffer.End);
                connection.ExpectRequest();
                await connection.Output.WriteAsync("pong"u8.ToArray());
                Assert.Equal(4, await peer.ReceiveAsync(new byte[10]));
            }

            Assert.Equal(0, stream.Loop.Index);
            moved += before;
        }
    }

    [Fact]
    public async Task IdleConnection_OnALoop_HoldsNoBuffer()
    {
        await using var pair = await Pair.OpenAsync("loops");
        var pool = new BlockPool();
        var reader = new PrefetchPipeReader(pair.Own, waitsWithoutBlock: true, pool, _ => { });
        for (var i = 0; i < 50; i++)
        {
            var reading = reader.ReadAsync().AsTask();
            await Eventually.HoldsAsync("the pending read holds no block", () => Task.FromResult(pool.Lent == 0));

            // In two pieces, the second of which is told after it was taken.
            await pair.Peer.SendAsync("GET "u8.ToArray());
            await pair.Peer.SendAsync("/"u8.ToArray());
            for (var length = 0L; length < 5;)
            {
                var buffer = (await reading).Buffer;
                length = buffer.Length;
                reader.AdvanceTo(length < 5 ? buffer.Start : buffer.End, buffer.End);
                reading = length < 5 ? reader.ReadAsync().AsTask() : reading;
            }
        }

        await Eventually.HoldsAsync("no block is lent", () => Task.FromResult(pool.Lent == 0));
    }

    [Fact]
    public async Task Write_ToAClientThatHasGone_EndsTheConnectionInsteadOfMakingKestrelLogAnError()
    {
        await using var pair = await Pair.OpenAsync("loops");
        await using var connection = new StreamConnection(pair.Own, pair.Own, "1", shared: false, TimeProvider.System);
        pair.Peer.Dispose();

        await Eventually.HoldsAsync("the connection has ended", async () =>
        {
            await connection.Output.WriteAsync(new byte[1]);
            return connection.ConnectionClosed.IsCancellationRequested;
        });
    }

    private static async Task<string> ReadToEndAsync(Socket socket)
    {
        var text = new StringBuilder();
        var buffer = new byte[64];
        while (await socket.ReceiveAsync(buffer) is var count and > 0)
        {
            text.Append(Encoding.ASCII.GetString(buffer, 0, count));
        }

        return text.ToString();
    }
}
