using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Proxy.Core.Forwarding.Http2;
using Konsul.Mesh.Proxy.Core.Networking;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Loops;
using Konsul.Mesh.Transport.Sockets;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Proxy.Core.Tests.Forwarding.Http2;

public sealed class Http2SocketTests
{
    [Fact]
    public async Task Read_OnALoopThatTheLoadDoesNotNeed_MigratesWithAWritePending()
    {
        // The clock stands still, so only the first loop is in use.
        var loops = new EventLoopOptions { Count = 2, Time = new ManualTimeProvider() };
        await using var transport = SocketTransport.Create(loops, new BufferBudget(), NullLogger.Instance);
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        await transport.SwitchToLoop(1);
        using var client = LoopAffinity.Stay(await transport.ConnectAsync(listener.LocalEndpoint, default));
        await Task.Yield();
        using var peer = new NetworkStream(await listener.AcceptSocketAsync(), ownsSocket: true);
        using var socket = new Http2Socket(client, client, input: null);
        var large = new byte[16 * 1024 * 1024];
        Assert.Equal(1, socket.Loop!.Index);

        await new LoopSwitch(socket.Loop);
        var writing = socket.WriteAsync(large).AsTask();
        var reading = socket.ReadAsync(new byte[8]).AsTask();
        await Task.Yield();
        await peer.WriteAsync("ping"u8.ToArray());

        Assert.Equal(0, socket.Loop.Index);
        await Task.WhenAll(writing, reading, peer.ReadExactlyAsync(new byte[large.Length]).AsTask()).WaitAsync(Eventually.DefaultTimeout);
        Assert.Equal(4, await reading);
    }
}
