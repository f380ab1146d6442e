using System.Net.Sockets;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Loops;
using Konsul.Mesh.Transport.Sockets;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Transport.Tests.Sockets;

/// <summary>A connection of a transport, whose other end is an ordinary socket of the test.</summary>
internal sealed class Pair(SocketTransport transport, SocketStream own, Socket peer) : IAsyncDisposable
{
    public SocketStream Own => own;

    public Socket Peer => peer;

    public static SocketTransport Transport(string kind, BufferBudget? budget = null) =>
        SocketTransport.Create(kind == "loops" ? new EventLoopOptions { Count = 2 } : null, budget ?? new(), NullLogger.Instance);

    public static async Task<Pair> OpenAsync(string kind, BufferBudget? budget = null)
    {
        var transport = Transport(kind, budget);
        using var listener = new TestListener(transport);
        var peer = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await peer.ConnectAsync(listener.EndPoint);
        return new Pair(transport, await listener.AcceptAsync(), peer);
    }

    public ValueTask CloseTransportAsync() => transport.DisposeAsync();

    public async ValueTask DisposeAsync()
    {
        await own.DisposeAsync();
        peer.Dispose();
        await transport.DisposeAsync();
    }
}
