using System.Net;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Transport.Sockets;

/// <summary>
/// What the kernel knows of a peer while one of the two processes is paused. Only Linux tells. On other systems a peer counts as alive if
/// it is on the same machine, whose kernel would close the connection of a process that has ended.
/// </summary>
public static class PeerLiveness
{
    /// <summary>The kernel counts time in ticks of up to 10 ms.</summary>
    private static readonly TimeSpan ClockSlack = TimeSpan.FromMilliseconds(50);

    /// <summary>Whether the peer's kernel has acknowledged anything since a PING that was sent a few seconds ago.</summary>
    /// <param name="pingedAt">A timestamp of <paramref name="time"/>.</param>
    public static bool IsHostAlive(SocketStream socket, TimeProvider time, long pingedAt)
    {
        if (!Platform.IsLinux)
        {
            return IsOnThisHost(socket);
        }

        // The clock is read last. In the other order, a pause of this thread would make the acknowledgment seem older than the PING.
        var connection = TcpInfo.Of(socket);
        var sincePing = time.GetElapsedTime(pingedAt);
        return connection is { HasPeerEnded: false, SinceAcknowledged: { } since } && since <= sincePing + ClockSlack;
    }

    /// <summary>Whether data has arrived lately, even if this process has not read it.</summary>
    public static bool HasSentWithin(SocketStream socket, TimeSpan time) =>
        Platform.IsLinux ? TcpInfo.SinceReceived(socket) < time : IsOnThisHost(socket);

    /// <summary>Whether data has arrived lately that could be read now. Data behind a gap in the sequence does not count.</summary>
    public static bool HasUnreadDataWithin(SocketStream socket, TimeSpan time) =>
        socket.HasUnreadData && TcpInfo.SinceReceived(socket) + ClockSlack < time;

    private static bool IsOnThisHost(SocketStream socket) =>
        socket is { RemoteEndPoint: IPEndPoint remote, LocalEndPoint: IPEndPoint local }
        && (IPAddress.IsLoopback(remote.Address) || remote.Address.Equals(local.Address));
}
