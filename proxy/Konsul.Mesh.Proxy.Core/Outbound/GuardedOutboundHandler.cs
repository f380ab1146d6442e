using System.Net;
using System.Text;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Forwarding.Tcp;
using Konsul.Mesh.Proxy.Core.Listeners;
using Konsul.Mesh.Proxy.Core.Networking;
using Konsul.Mesh.Transport.Sockets;

namespace Konsul.Mesh.Proxy.Core.Outbound;

/// <summary>Passes on the local connections that a guard admits. A refused HTTP/1 client is told why, and any other is reset.</summary>
internal sealed class GuardedOutboundHandler(OutboundHandler next, ILocalClientGuard guard, ProxyEngineOptions options)
    : IConnectionHandler
{
    /// <summary>More refused clients are reset at once, so that they cannot use up the listener's connections.</summary>
    private const int MaxExplanations = 16;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(1);

    private int _explanations;

    public bool BeginsOnLoop => next.BeginsOnLoop;

    public Task HandleAsync(ListenerState listener, SocketStream client, PendingConnections.Entry pending)
    {
        var remote = client.RemoteEndPoint as IPEndPoint ?? throw new IOException("The connection is closed.");
        var refusal = guard.Refusal(remote, OriginalDestination.LocalOf(client), options.Network.OriginalDestinationOf(client));
        return refusal is null ? next.HandleAsync(listener, client, pending) : RefuseAsync(client, refusal);
    }

    private async Task RefuseAsync(SocketStream client, string reason)
    {
        var hasRoom = Interlocked.Increment(ref _explanations) <= MaxExplanations;
        try
        {
            if (hasRoom && await ProtocolDetector.DetectAsync(client, Patience, options.TransportTime) == DetectedProtocol.Http1)
                await ExplainAsync(client, reason);
            else
                client.Reset();
        }
        finally
        {
            Interlocked.Decrement(ref _explanations);
        }
    }

    private async Task ExplainAsync(SocketStream client, string reason)
    {
        var body = reason + "\n";
        var head = "HTTP/1.1 403 Forbidden\r\nContent-Type: text/plain; charset=utf-8\r\n"
            + $"Content-Length: {Encoding.UTF8.GetByteCount(body)}\r\nConnection: close\r\n\r\n";
        using var deadline = new CancellationTokenSource(Patience, options.TransportTime);
        await client.WriteAsync(Encoding.UTF8.GetBytes(head + body), deadline.Token);
        client.ShutdownSend();

        // Closing with an unread request would reset the connection, and the client could lose the response.
        await client.CopyToAsync(Stream.Null, bufferSize: 4096, deadline.Token);
    }
}
