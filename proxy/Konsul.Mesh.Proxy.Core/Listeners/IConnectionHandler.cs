using Konsul.Mesh.Transport.Sockets;

namespace Konsul.Mesh.Proxy.Core.Listeners;

/// <summary>What happens to an accepted socket. Inbound and outbound are the two.</summary>
internal interface IConnectionHandler
{
    /// <summary>Whether it may be called upon the event loop that accepts. Who makes handshakes is called upon the thread pool.</summary>
    bool BeginsOnLoop => false;

    /// <summary>Completes when the connection is over. May throw: the listener logs it. It closes the connection either way.</summary>
    /// <param name="listener">Where it was accepted.</param>
    /// <param name="client">The connection.</param>
    /// <param name="pending">Over when it is known what the client wants.</param>
    Task HandleAsync(ListenerState listener, SocketStream client, PendingConnections.Entry pending);
}
