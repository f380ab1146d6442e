using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Raft.Host.Peers.Network;

/// <summary>TCP with Nagle's algorithm disabled for latency, and keep-alive to detect dead peers.</summary>
public sealed class SocketPeerNetwork : IPeerNetwork
{
    private const int Backlog = 512;
    private const int KeepAliveSeconds = 5;
    private const int KeepAliveProbes = 3;

    /// <summary>
    /// Closes the connection when data stays unacknowledged this long. Otherwise, retransmission backoff delays recovery from a partition
    /// by about as long as the partition lasted.
    /// </summary>
    private const int UnacknowledgedMilliseconds = 5000;

    public async ValueTask<IPeerConnection> ConnectAsync(PeerAddress address, CancellationToken cancellationToken)
    {
        try
        {
            var socket = DedicatedThread.IsCurrent
                ? BlockingSockets.Connect(address, Configure, cancellationToken)
                : await HappyEyeballs.ConnectAsync(address.Host, address.Port, Configure, cancellationToken);
            return new SocketPeerConnection(socket);
        }
        catch (SocketException e)
        {
            throw new IOException($"Cannot connect to {address}: {e.Message}", e);
        }

        static void Configure(Socket socket)
        {
            Prepare(socket);
            TcpOptions.SynRetries(socket, 1);
        }
    }

    public IPeerListener Listen(IPEndPoint address)
    {
        ArgumentNullException.ThrowIfNull(address);
        var socket = DualStack.CreateSocket(address, SocketType.Stream);
        try
        {
            socket.Bind(address);
            socket.Listen(Backlog);
            return new SocketPeerListener(socket);
        }
        catch (SocketException e)
        {
            socket.Dispose();
            throw new IOException($"Cannot listen on {address}: {e.Message}", e);
        }
    }

    internal static void Prepare(Socket socket)
    {
        TcpOptions.NoDelay(socket);
        TcpOptions.KeepAlive(socket, KeepAliveSeconds, KeepAliveSeconds, KeepAliveProbes);
        TcpOptions.UserTimeout(socket, UnacknowledgedMilliseconds);
    }
}
