using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Proxy.Core.Networking;

/// <summary>Options that every data-plane socket gets.</summary>
internal static class SocketTuning
{
    private const string DefaultCongestion = "/proc/sys/net/ipv4/tcp_congestion_control";

    /// <summary>BBR measures bandwidth and paces by timers, which within one machine only costs.</summary>
    private static volatile bool _pacesLoopback = File.Exists(DefaultCongestion) && File.ReadAllText(DefaultCongestion).StartsWith("bbr", StringComparison.Ordinal);

    public static void Apply(Socket socket)
    {
        if (socket.AddressFamily == AddressFamily.Unix)
        {
            return;
        }

        TcpOptions.NoDelay(socket);
        if (_pacesLoopback && socket.RemoteEndPoint is IPEndPoint { Address: var peer } && IPAddress.IsLoopback(peer))
        {
            // Reno is built into every kernel and allowed for every user.
            _pacesLoopback = TcpOptions.TryCongestionControl(socket, "cubic"u8) || TcpOptions.TryCongestionControl(socket, "reno"u8);
        }
    }

    /// <summary>Without these a peer that vanished is noticed after about 15 minutes of errors.</summary>
    public static void DetectVanishedPeer(Socket socket, TimeSpan ackTimeout)
    {
        TcpOptions.KeepAlive(socket, idleSeconds: 15, intervalSeconds: 5, probes: 3);
        TcpOptions.UserTimeout(socket, (int)ackTimeout.TotalMilliseconds);
    }
}
