using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Konsul.Mesh.Transport.Buffers;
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
    public static ValueTask<SocketStream> ConnectAsync(Socket bound, IPEndPoint to, SocketStream beside, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(bound);
        ArgumentNullException.ThrowIfNull(beside);
        return ConnectAsync(bound, to, (beside as LoopStream)?.Loop, beside.Budget, cancellation);
    }

    /// <param name="loop">Null for the runtime's engine.</param>
    internal static async ValueTask<SocketStream> ConnectAsync(
        Socket bound, IPEndPoint to, EventLoop? loop, BufferBudget budget, CancellationToken cancellation)
    {
        if (!EventLoops.AreSupported || loop is null)
        {
            await bound.ConnectAsync(to, cancellation);
            return SocketStream.Wrap(bound, budget);
        }

        // A Socket cannot give up its descriptor.
        Libc.SetNonBlocking(bound.SafeHandle);
        var descriptor = Control(bound.SafeHandle, Duplicate, 0);
        var error = Marshal.GetLastPInvokeError();
        bound.Dispose();
        return descriptor >= 0
            ? await LoopStream.ConnectAsync(loop, descriptor, to, to.Serialize(), budget, sendsFirst: false, cancellation)
            : throw new SocketException((int)SocketErrors.Of(error));
    }

    [SupportedOSPlatform("linux")]
    [LibraryImport("libc", EntryPoint = "fcntl", SetLastError = true)]
    private static partial int Control(SafeHandle socket, int command, nint argument);
}
