using Konsul.Mesh.Transport.Sockets;

namespace Konsul.Mesh.Proxy.Core.Listeners;

/// <summary>Handles an accepted connection.</summary>
internal interface IConnectionHandler
{
    /// <summary>Whether it may start on the accepting event loop. Handlers that perform handshakes start on the thread pool.</summary>
    bool BeginsOnLoop => false;

    /// <summary>Whether the connection comes from a load balancer that names its client first.</summary>
    bool IsRelayed(SocketStream connection) => false;

    /// <summary>Sets the <see cref="SocketStream.ClientEndPoint"/> of a relayed connection.</summary>
    /// <exception cref="IOException">The load balancer has not named its client properly.</exception>
    Task ReadClientAsync(SocketStream connection) => Task.CompletedTask;

    /// <summary>Completes when the connection is over. May throw: the listener logs it. It closes the connection either way.</summary>
    /// <param name="pending">To be disposed once the client's first request or protocol is known.</param>
    Task HandleAsync(ListenerState listener, SocketStream client, PendingConnections.Entry pending);
}
