using System.Net.Sockets;

namespace Konsul.Mesh.Transport.Sockets;

/// <summary>Takes connections from one listening socket, which is closed with it. One caller at a time.</summary>
public interface ISocketAcceptor : IDisposable
{
    /// <summary>Where there are event loops the caller continues on one, which also serves the connection.</summary>
    /// <exception cref="SocketException">One connection could not be taken: it is gone already, or there is no free descriptor.</exception>
    /// <exception cref="ObjectDisposedException">It is closed.</exception>
    /// <exception cref="OperationCanceledException">Nobody waits any more.</exception>
    ValueTask<SocketStream> AcceptAsync(CancellationToken cancellation);
}
