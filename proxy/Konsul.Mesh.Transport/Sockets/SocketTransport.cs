using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Transport.Loops;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Transport.Sockets;

/// <summary>What waits for the bytes of connections: event loops, or where there are none the runtime's own engine.</summary>
public abstract class SocketTransport : IAsyncDisposable
{
    /// <param name="options">Null for the runtime's engine, which is also used where there is no epoll.</param>
    /// <param name="log">Is told what keeps a loop for too long.</param>
    public static SocketTransport Create(EventLoopOptions? options, ILogger log) =>
        options is not null && EventLoops.AreSupported ? new LoopTransport(options, log) : new RuntimeTransport();

    /// <summary>Opens a connection. A name is resolved on the thread pool, and its addresses are tried in turn.</summary>
    /// <exception cref="SocketException">Nobody answers there.</exception>
    /// <exception cref="OperationCanceledException">It was given up.</exception>
    public abstract ValueTask<SocketStream> ConnectAsync(EndPoint to, CancellationToken cancellation);

    /// <summary>Who waits for this goes on upon an event loop, so that what it opens next is that loop's; at once where there are none.</summary>
    /// <param name="index">Of the loop; beyond the last one it begins with the first again.</param>
    public virtual LoopSwitch SwitchToLoop(int index) => default;

    /// <summary>Takes over a socket that listens already, with those who wait there.</summary>
    public abstract ISocketAcceptor AcceptFrom(Socket listening);

    /// <summary>Closes what is still open.</summary>
    public abstract ValueTask DisposeAsync();
}
