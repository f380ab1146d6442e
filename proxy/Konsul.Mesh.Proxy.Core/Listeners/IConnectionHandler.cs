using Konsul.Mesh.Transport.Sockets;

namespace Konsul.Mesh.Proxy.Core.Listeners;

/// <summary>Handles an accepted connection.</summary>
internal interface IConnectionHandler
{
    /// <summary>Whether it may start on the accepting event loop. Handlers that perform handshakes start on the thread pool.</summary>
    bool BeginsOnLoop => false;

    /// <summary>Whether a new connection holds little data so far, and its request would wait for buffers by itself. From any thread.</summary>
    bool QueuesItsRequest(ListenerModel model, SocketStream client) => false;

    /// <summary>Completes when the connection is over. May throw: the listener logs it. It closes the connection either way.</summary>
    /// <param name="pending">To be disposed once the client's first request or protocol is known.</param>
    Task HandleAsync(ListenerState listener, SocketStream client, PendingConnections.Entry pending);
}
