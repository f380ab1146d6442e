using Konsul.Mesh.Net;
using Konsul.Mesh.Transport.Sockets;

namespace Konsul.Mesh.Http.Streams;

/// <summary>Detects a request that was written to a loopback connection which the peer had already closed.</summary>
internal static class LoopbackSocket
{
    private const int SolSocket = 1;
    private const int SoError = 4;
    private const int BrokenPipe = 32;

    /// <summary>
    /// On loopback, the result of a write is known immediately. A peer that had already closed responds with RST, which Linux reports as
    /// EPIPE because FIN came first. An app that read any data, or reset the connection itself, never causes that error.
    /// </summary>
    public static bool WasClosedByPeer(Stream connection)
    {
        Span<byte> error = stackalloc byte[sizeof(int)];
        return Platform.IsLinux && connection is SocketStream socket
            && socket.TryGetOption(SolSocket, SoError, error)
            && BitConverter.ToInt32(error) == BrokenPipe;
    }
}
