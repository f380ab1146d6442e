using Konsul.Mesh.Transport.Sockets;

namespace Konsul.Mesh.Http.Streams;

/// <summary>Detects a request that was written to a loopback connection which the peer had already closed.</summary>
internal static class LoopbackSocket
{
    private const int SolSocket = 1;
    private const int SoError = 4;
    private const int BrokenPipe = 32;

    /// <summary>
    /// Over loopback what the other end makes of the first bytes is known as soon as they are sent. An end that had been closed before them
    /// answers with a reset; after the close that came first, Linux calls that a broken pipe. An app that read anything, or that
    /// resets by itself, never leaves this trace.
    /// </summary>
    public static bool WasClosedByPeer(Stream connection)
    {
        Span<byte> error = stackalloc byte[sizeof(int)];
        return OperatingSystem.IsLinux() && connection is SocketStream socket
            && socket.TryGetOption(SolSocket, SoError, error)
            && BitConverter.ToInt32(error) == BrokenPipe;
    }
}
