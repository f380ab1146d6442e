using System.Globalization;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Forwarding.Kestrel;
using Konsul.Mesh.Proxy.Core.Forwarding.Tcp;
using Konsul.Mesh.Proxy.Core.Listeners;
using Konsul.Mesh.Proxy.Core.Listeners.Capture;
using Konsul.Mesh.Proxy.Core.Networking;
using Konsul.Mesh.Proxy.Core.Requests;
using Konsul.Mesh.Proxy.Core.Routing;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Transport.Connections;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Core.Outbound;

/// <summary>Handles connections from the local app: detects the protocol and serves them as HTTP or TCP.</summary>
internal sealed class OutboundHandler(
    KestrelHost http, OutboundFastPath lane, TcpProxy tcp, OriginalDestinationProxy passthrough, OpenTcpConnections relays,
    ProxyEngineOptions options, BoundMetrics bounds, TimeProvider time, ILogger log) : IConnectionHandler
{
    private long _lastId;

    public bool BeginsOnLoop => true;

    public async Task HandleAsync(ListenerState listener, NetworkStream client, PendingConnections.Entry pending)
    {
        var model = listener.Model;
        var destination = model.Capture is null ? null : OriginalDestination.Of(client.Socket);
        var cluster = destination is null ? model.Cluster : model.Capture!.Find(destination);
        if (destination is not null && cluster is null)
        {
            pending.Dispose();
            await LoopAffinity.Spread(client);
            await LetThroughAsync(model.Capture!, client, destination).ConfigureAwait(false);
            return;
        }

        var declared = destination is null ? model.Protocol : ServiceProtocol.Auto;
        var protocol = await ProtocolOfAsync(declared, cluster, LoopAffinity.Stay(client)).ConfigureAwait(false);
        if (protocol != DetectedProtocol.Http1)
        {
            await LoopAffinity.Spread(client);
        }

        await ServeAsync(listener, client, client, protocol, cluster, destination, pending).ConfigureAwait(false);
    }

    /// <param name="listener">Where it was accepted.</param>
    /// <param name="client">The connection.</param>
    /// <param name="stream">The plain or decrypted view of it.</param>
    /// <param name="protocol">What the client speaks.</param>
    /// <param name="pending">Over when it is known what the client wants.</param>
    public Task ServeAsync(
        ListenerState listener, NetworkStream client, Stream stream, DetectedProtocol protocol, PendingConnections.Entry pending) =>
        ServeAsync(listener, client, stream, protocol, listener.Model.Cluster, destination: null, pending);

    private async Task ServeAsync(
        ListenerState listener, NetworkStream client, Stream stream, DetectedProtocol protocol, RoutedCluster? cluster,
        IPEndPoint? destination, PendingConnections.Entry pending)
    {
        switch (protocol)
        {
            case DetectedProtocol.Http1:
                await ServeHttpAsync(listener, client, stream, isHttp2: false, destination, pending).ConfigureAwait(false);
                break;
            case DetectedProtocol.Http2:
                await ServeHttpAsync(listener, client, stream, isHttp2: true, destination, pending).ConfigureAwait(false);
                break;
            default:
                pending.Dispose();
                if (cluster is not null)
                {
                    using var entry = relays.Enter(client);

                    // Callers from outside are held to the gateway's limits, the app beside us to none.
                    var from = client.Socket.RemoteEndPoint;
                    var caller = listener.Model.Ingress is null ? null
                        : new ConnectionState(listener, from, isHttp: false, () => OpenTcpConnections.Abort(client)) { Pending = pending };
                    await tcp.RelayAsync(cluster.Routes?.Connection() ?? cluster, stream, from, caller).ConfigureAwait(false);
                }

                break;
        }
    }

    private async Task LetThroughAsync(CaptureModel capture, NetworkStream client, IPEndPoint destination)
    {
        if (capture.MeshOnly)
        {
            log.LogDebug("Rejected a connection to {Destination}: not a mesh destination.", destination);
            OriginalDestinationProxy.Refuse(client.Socket);
            return;
        }

        using var entry = relays.Enter(client);
        await passthrough.RelayAsync(client, destination).ConfigureAwait(false);
    }

    private async ValueTask<DetectedProtocol> ProtocolOfAsync(ServiceProtocol declared, RoutedCluster? cluster, NetworkStream client)
    {
        switch (declared == ServiceProtocol.Auto && cluster is not null ? cluster.Model.Config.Protocol : declared)
        {
            case ServiceProtocol.Tcp:
                return DetectedProtocol.Unknown;
            case ServiceProtocol.Auto:
                return await ProtocolDetector.DetectAsync(client, options.DetectionTimeout, time.OnCurrentLoop()).ConfigureAwait(false);
            default:
                // Whatever is not HTTP/2 goes to the HTTP/1.1 parser: it answers garbage with 400.
                var found = await ProtocolDetector.DetectAsync(client, options.ClientKeepAlive, time.OnCurrentLoop()).ConfigureAwait(false);
                return found == DetectedProtocol.Http2 ? found : DetectedProtocol.Http1;
        }
    }

    private Task ServeHttpAsync(ListenerState listener, NetworkStream client, Stream stream, bool isHttp2, IPEndPoint? destination,
        PendingConnections.Entry pending)
    {
        var id = string.Create(CultureInfo.InvariantCulture, $"out-{Interlocked.Increment(ref _lastId)}");
        var isFromOutside = listener.Model.Ingress is not null;
        var guarded = isHttp2 && isFromOutside ? new FloodGuardStream(stream, new Http2FloodGuard(options, time), bounds.Floods) : null;
        var connection = new StreamConnection(client, stream, id, isHttp2, time, guarded);
        var state = new ConnectionState(listener, connection.RemoteEndPoint, isHttp: true, connection.Abort)
        {
            Pending = pending,
            Destination = destination,
            ServerName = (stream as SslStream)?.TargetHostName,
        };
        return http.ServeAsync(connection, state, isHttp2, isFromOutside || !listener.Model.Exposed.IsEmpty ? null : lane);
    }
}
