using System.Net;
using System.Net.Sockets;

namespace Konsul.Mesh.Raft.Host.Peers.Network;

internal sealed class SocketPeerConnection : IPeerConnection
{
    private readonly PeerSocketStream _stream;

    public SocketPeerConnection(Socket socket)
    {
        LocalEndPoint = Plain((IPEndPoint)socket.LocalEndPoint!);
        RemoteEndPoint = Plain((IPEndPoint)socket.RemoteEndPoint!);
        _stream = new PeerSocketStream(socket);
    }

    public Stream Stream => _stream;

    public IPEndPoint LocalEndPoint { get; }

    public IPEndPoint RemoteEndPoint { get; }

    public void Dispose() => _stream.Dispose();

    /// <summary>Unmaps a dual-stack socket's IPv4 addresses: in mapped form, only 127.0.0.1 counts as loopback.</summary>
    private static IPEndPoint Plain(IPEndPoint point) => point.Address.IsIPv4MappedToIPv6 ? new IPEndPoint(point.Address.MapToIPv4(), point.Port) : point;
}
