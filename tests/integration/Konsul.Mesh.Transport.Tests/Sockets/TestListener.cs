using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Transport.Sockets;

namespace Konsul.Mesh.Transport.Tests.Sockets;

/// <summary>Accepts connections as the proxy's listeners do: with AcceptFrom and Take.</summary>
internal sealed class TestListener : IDisposable
{
    private readonly SocketTransport _transport;
    private readonly ISocketAcceptor _acceptor;

    public TestListener(SocketTransport transport, EndPoint? address = null)
    {
        address ??= new IPEndPoint(IPAddress.Loopback, 0);
        var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Unspecified);
        socket.Bind(address);
        socket.Listen();
        (_transport, EndPoint) = (transport, socket.LocalEndPoint!);
        _acceptor = transport.AcceptFrom(socket);
    }

    public EndPoint EndPoint { get; }

    /// <summary>Takes the connection on the thread pool, like a handler that performs a handshake.</summary>
    public async Task<NetworkStream> AcceptAsync()
    {
        var accepted = await _acceptor.AcceptAsync(default);
        return await Task.Run(() => _transport.Take(accepted));
    }

    public void Dispose() => _acceptor.Dispose();
}
