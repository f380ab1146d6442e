using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Transport.Sockets;

namespace Konsul.Mesh.Transport.Tests.Sockets;

/// <summary>Accepts connections as the proxy's listeners do.</summary>
internal sealed class TestListener : IDisposable
{
    private readonly ISocketAcceptor _acceptor;

    public TestListener(SocketTransport transport, EndPoint? address = null)
    {
        address ??= new IPEndPoint(IPAddress.Loopback, 0);
        var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Unspecified);
        socket.Bind(address);
        socket.Listen();
        EndPoint = socket.LocalEndPoint!;
        _acceptor = transport.AcceptFrom(socket);
    }

    public EndPoint EndPoint { get; }

    /// <summary>Spreads the connection and leaves the loop, as for a handler that performs a handshake.</summary>
    public async Task<SocketStream> AcceptAsync()
    {
        var accepted = await _acceptor.AcceptAsync(default);
        (accepted as LoopStream)?.Spread();
        await Task.Yield();
        return accepted;
    }

    public void Dispose() => _acceptor.Dispose();
}
