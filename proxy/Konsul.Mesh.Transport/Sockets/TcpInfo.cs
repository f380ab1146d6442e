using System.Net.Sockets;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Transport.Sockets;

/// <summary>The state of a connection's send side, from Linux's TCP_INFO.</summary>
/// <param name="IsClosed">Whether the connection is in state CLOSE: reset, timed out, or finished in both directions.</param>
/// <param name="Backlog">Unsent bytes plus unacknowledged segments; zero when the peer has received everything.</param>
public readonly record struct TcpInfo(bool IsClosed, long Backlog)
{
    private const int Option = 11;
    private const byte StateClose = 7;
    private const byte StateCloseWait = 8;
    private const int UnackedOffset = 24;
    private const int NotSentOffset = 144;
    private const int LastDataReceivedOffset = 52;
    private const int LastAckReceivedOffset = 56;
    private const int BytesReceivedOffset = 128;

    /// <summary>Whether the peer will send no more, because it has sent FIN or the connection is closed.</summary>
    public bool HasPeerEnded { get; init; }

    /// <summary>The time since the peer last acknowledged anything; null if that is unknown.</summary>
    public TimeSpan? SinceAcknowledged { get; init; }

    /// <summary>The time since data last arrived; null if none has, or if that is unknown.</summary>
    public static TimeSpan? SinceReceived(SocketStream socket)
    {
        Span<byte> info = stackalloc byte[BytesReceivedOffset + sizeof(ulong)];
        info.Clear();
        return Platform.IsLinux && socket.TryGetOption((int)ProtocolType.Tcp, Option, info)
            && BitConverter.ToUInt64(info[BytesReceivedOffset..]) > 0
            ? TimeSpan.FromMilliseconds(BitConverter.ToUInt32(info[LastDataReceivedOffset..]))
            : null;
    }

    /// <returns>The default value for a disposed socket, a Unix socket and other systems.</returns>
    public static TcpInfo Of(SocketStream socket)
    {
        if (!Platform.IsLinux || socket.RemoteEndPoint is UnixDomainSocketEndPoint)
        {
            return default;
        }

        Span<byte> info = stackalloc byte[NotSentOffset + sizeof(uint)];
        info.Clear();
        if (!socket.TryGetOption((int)ProtocolType.Tcp, Option, info))
        {
            return default;
        }

        var backlog = (long)BitConverter.ToUInt32(info[UnackedOffset..]) + BitConverter.ToUInt32(info[NotSentOffset..]);
        return new(info[0] == StateClose, backlog)
        {
            HasPeerEnded = info[0] is StateClose or StateCloseWait,
            SinceAcknowledged = TimeSpan.FromMilliseconds(BitConverter.ToUInt32(info[LastAckReceivedOffset..])),
        };
    }
}
