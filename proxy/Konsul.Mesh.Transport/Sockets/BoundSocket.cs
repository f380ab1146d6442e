using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Konsul.Mesh.Transport.Loops;

namespace Konsul.Mesh.Transport.Sockets;

/// <summary>Connects a socket that the caller has bound, for callers that must know the local port in advance.</summary>
public static partial class BoundSocket
{
    /// <summary>F_DUPFD_CLOEXEC.</summary>
    private const int Duplicate = 1030;

    /// <param name="bound">No asynchronous operation may have used it. The caller disposes it after the connection.</param>
    /// <param name="beside">The new connection shares its budget, and its event loop if it has one.</param>
    /// <exception cref="SocketException">The connection was refused or failed.</exception>
    public static async ValueTask<SocketStream> ConnectAsync(
        Socket bound, IPEndPoint to, SocketStream beside, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(bound);
        if (!EventLoops.AreSupported || beside is not LoopStream { Loop: var loop })
        {
            await bound.ConnectAsync(to, cancellation);
            return SocketStream.Wrap(bound, beside.Budget);
        }

        // A Socket cannot give up its descriptor.
        Libc.SetNonBlocking(bound.SafeHandle);
        var descriptor = Control(bound.SafeHandle, Duplicate, 0);
        var error = Marshal.GetLastPInvokeError();
        bound.Dispose();
        return descriptor >= 0
            ? await LoopStream.ConnectAsync(loop, descriptor, to, to.Serialize(), beside.Budget, sendsFirst: false, cancellation)
            : throw new SocketException((int)SocketErrors.Of(error));
    }

    [SupportedOSPlatform("linux")]
    [LibraryImport("libc", EntryPoint = "fcntl", SetLastError = true)]
    private static partial int Control(SafeHandle socket, int command, nint argument);
}
