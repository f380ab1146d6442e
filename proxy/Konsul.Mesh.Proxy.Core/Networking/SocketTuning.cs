using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Konsul.Mesh.Net;
using Konsul.Mesh.Transport.Sockets;

namespace Konsul.Mesh.Proxy.Core.Networking;

/// <summary>Options that every data-plane socket gets.</summary>
internal static class SocketTuning
{
    private const string DefaultCongestion = "/proc/sys/net/ipv4/tcp_congestion_control";

    /// <summary>BBR's bandwidth estimation and timer pacing are pure overhead on loopback.</summary>
    private static volatile bool _pacesLoopback =
        Platform.IsLinux && File.Exists(DefaultCongestion)
        && File.ReadAllText(DefaultCongestion).StartsWith("bbr", StringComparison.Ordinal);

    public static void Apply(SocketStream connection)
    {
        if (connection is MemorySocket || connection.RemoteEndPoint is not IPEndPoint peer)
        {
            return;
        }

        if (connection.RuntimeSocket is { } socket)
        {
            TcpOptions.NoDelay(socket);
        }
        else
        {
            TcpOptions.NoDelay(connection.Handle);
        }

        AvoidPacing(connection.Handle, peer);
    }

    /// <summary>On Linux, connections that are established from now on inherit the options of their listener.</summary>
    public static void ApplyToListener(Socket listening)
    {
        TcpOptions.NoDelay(listening);
        AvoidPacing(listening.SafeHandle, (IPEndPoint)listening.LocalEndPoint!);
    }

    /// <summary>Sets what a connection cannot inherit from a listener that went through <see cref="ApplyToListener"/>.</summary>
    public static void ApplyUninherited(SocketStream accepted, IPEndPoint listener)
    {
        if (!Platform.IsLinux)
        {
            Apply(accepted);
        }
        else if (!IPAddress.IsLoopback(listener.Address) && accepted.RemoteEndPoint is IPEndPoint peer)
        {
            AvoidPacing(accepted.Handle, peer);
        }
    }

    /// <summary>Without these a peer that vanished is noticed after about 15 minutes of errors.</summary>
    public static void DetectVanishedPeer(SocketStream connection, TimeSpan ackTimeout)
    {
        var (idleSeconds, intervalSeconds, probes) = (15, 5, 3);
        if (connection.RuntimeSocket is { } socket)
        {
            TcpOptions.KeepAlive(socket, idleSeconds, intervalSeconds, probes);
        }
        else
        {
            TcpOptions.KeepAlive(connection.Handle, idleSeconds, intervalSeconds, probes);
        }

        TcpOptions.UserTimeout(connection.Handle, (int)ackTimeout.TotalMilliseconds);
    }

    private static void AvoidPacing(SafeHandle socket, IPEndPoint end)
    {
        if (_pacesLoopback && IPAddress.IsLoopback(end.Address))
        {
            // Reno is built into every kernel and allowed for every user.
            _pacesLoopback = TcpOptions.TryCongestionControl(socket, "cubic"u8) || TcpOptions.TryCongestionControl(socket, "reno"u8);
        }
    }
}
