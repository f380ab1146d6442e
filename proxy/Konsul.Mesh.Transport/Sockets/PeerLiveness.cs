using System.Net;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Transport.Sockets;

/// <summary>
/// What the kernel knows of a peer while one of the two processes is paused. Only Linux tells. On other systems a peer counts as alive if
/// it is on the same machine, whose kernel would close the connection of a process that has ended.
/// </summary>
public static class PeerLiveness
{
    private static readonly TimeSpan RecentAcknowledgment = TimeSpan.FromSeconds(2);

    /// <summary>Whether the peer's kernel acknowledges what is sent. It says something only a few seconds after a PING.</summary>
    public static bool IsHostAlive(SocketStream socket)
    {
        if (!Platform.IsLinux)
        {
            return IsOnThisHost(socket);
        }

        // Under load, something is always unacknowledged.
        var info = TcpInfo.Of(socket);
        return info is { HasPeerEnded: false, SinceAcknowledged: { } since } && (info.Backlog == 0 || since < RecentAcknowledgment);
    }

    /// <summary>Whether data has arrived lately, even if this process has not read it.</summary>
    public static bool HasSentWithin(SocketStream socket, TimeSpan time) =>
        Platform.IsLinux ? TcpInfo.SinceReceived(socket) < time : IsOnThisHost(socket);

    private static bool IsOnThisHost(SocketStream socket) =>
        socket is { RemoteEndPoint: IPEndPoint remote, LocalEndPoint: IPEndPoint local }
        && (IPAddress.IsLoopback(remote.Address) || remote.Address.Equals(local.Address));
}
