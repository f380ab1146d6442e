using System.Globalization;
using System.Net;
using System.Net.Security;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Egress;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Proxy.Core.Clusters;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Forwarding.Http2;
using Konsul.Mesh.Proxy.Core.Forwarding.Kestrel;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.Forwarding.Tcp;
using Konsul.Mesh.Proxy.Core.Listeners;
using Konsul.Mesh.Proxy.Core.Listeners.Ingress;
using Konsul.Mesh.Proxy.Core.Networking;
using Konsul.Mesh.Proxy.Core.Outbound.Egress;
using Konsul.Mesh.Proxy.Core.Requests;
using Konsul.Mesh.Proxy.Core.Routing;
using Konsul.Mesh.Proxy.Core.Traffic;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Transport.Connections;
using Konsul.Mesh.Transport.Loops;
using Konsul.Mesh.Transport.Sockets;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Core.Outbound;

/// <summary>Handles connections from the local app: detects the protocol and serves them as HTTP or TCP.</summary>
internal sealed class OutboundHandler(
    KestrelHost http, OutboundPipeline outbound, RequestPipeline ingress, TcpProxy tcp, EgressRouter egress, PlaintextClusters plaintext,
    OpenTcpConnections relays, ProxyEngineOptions options, BoundMetrics bounds, TimeProvider time, ILogger log) : IConnectionHandler
{
    private long _lastId;

    public bool BeginsOnLoop => true;

    public ClientConnections Clients { get; } = new();

    public async Task HandleAsync(ListenerState listener, SocketStream client, PendingConnections.Entry pending)
    {
        var model = listener.Model;
        var inProcess = InProcessTarget.Of(client);
        var destination = inProcess is not null ? inProcess.Address : CapturedDestinationOf(model, client);

        // The source address of a connection to a local address is that address. Traffic within a pod needs no intention.
        var isOwnPod = destination is not null && model.Capture!.IsPod
            && destination.Address.Equals((client.RemoteEndPoint as IPEndPoint)?.Address);
        while (destination is not null && !isOwnPod && model.Capture!.Loader is { } loader)
        {
            var before = model;
            var isLoaded = await loader.LoadAsync(destination.Address);
            await LoopAffinity.Enter(client);
            model = listener.Model;
            if (!isLoaded || model.Capture is null)
            {
                client.Reset();
                return;
            }

            // A newer configuration may have moved the address to a service that is not loaded, as when a port is renamed.
            if (ReferenceEquals(model, before) || model.Capture.Find(destination) is not null)
            {
                break;
            }
        }

        var cluster = destination is null ? model.Cluster : isOwnPod ? null : model.Capture!.FindForConnection(destination);
        if (inProcess?.Host is { } host)
        {
            cluster = outbound.Find(host);
        }

        if (destination is not null && cluster is null)
        {
            pending.Dispose();
            await LoopAffinity.Spread(client);
            EgressRouter.Match? match = null;
            using (relays.Enter(client))
            {
                if (isOwnPod) await egress.RelayWithinPodAsync(client, destination);
                else match = await egress.RouteAsync(listener, model.Capture!, client, destination);
            }

            if (match is not null) await ServeDestinationAsync(listener, client, destination, match, pending);
            return;
        }

        var declared = destination is null ? model.Protocol : ServiceProtocol.Auto;
        if (declared == ServiceProtocol.Auto && cluster is not null)
        {
            declared = cluster.Model.Config.Protocol;
        }

        // Detection would take a client that is slow to send its first request for TCP.
        if (declared == ServiceProtocol.Auto && inProcess is not null)
        {
            declared = inProcess.IsHttp ? ServiceProtocol.Http : ServiceProtocol.Tcp;
        }

        var service = destination is not null && model.Capture!.IsServicePort(destination) ? cluster?.Model.Config : null;
        var detection = ProtocolOfAsync(declared, LoopAffinity.Stay(client));
        var wasSilent = !detection.IsCompleted;
        var protocol = await detection;

        // A connection that brings its first bytes along has had its turn when it was accepted.
        await (wasSilent ? BackgroundTurn.ForConnection() : default);
        if (protocol == DetectedProtocol.Unknown || (protocol == DetectedProtocol.Http2 && !BypassesKestrel(model)))
        {
            await LoopAffinity.Spread(client);
        }

        if (protocol != DetectedProtocol.Unknown || declared != ServiceProtocol.Auto)
        {
            await ServeAsync(listener, client, client, protocol, cluster, destination, pending, service);
            return;
        }

        var sniffer = new HttpSniffer(client, time);
        if (client.IsDataAvailable)
        {
            await sniffer.ReadAsync(options.DetectionTimeout);
        }

        if (!sniffer.IsHttp)
        {
            await RelayAsync(listener, client, client, cluster, pending, sniffer, service is null ? null : destination);
        }

        if (sniffer.IsHttp)
        {
            var isHttp2 = await sniffer.IsHttp2Async(options.ClientKeepAlive);
            await ServeHttpAsync(listener, client, client, isHttp2, destination, pending, sniffer.Input, service);
        }
    }

    /// <param name="stream">The plaintext or decrypted stream.</param>
    /// <param name="pending">To be disposed once the client's first request or protocol is known.</param>
    public Task ServeAsync(
        ListenerState listener, SocketStream client, Stream stream, DetectedProtocol protocol, PendingConnections.Entry pending) =>
        ServeAsync(listener, client, stream, protocol, listener.Model.Cluster, destination: null, pending);

    private IPEndPoint? CapturedDestinationOf(ListenerModel model, SocketStream client) =>
        model.Capture is null ? null : options.Network.OriginalDestinationOf(client);

    private Task ServeAsync(
        ListenerState listener, SocketStream client, Stream stream, DetectedProtocol protocol, RoutedCluster? cluster,
        IPEndPoint? destination, PendingConnections.Entry pending, Cluster? service = null) =>
        protocol == DetectedProtocol.Unknown
            ? RelayAsync(listener, client, stream, cluster, pending, sniffer: null, service is null ? null : destination)
            : ServeHttpAsync(listener, client, stream, protocol == DetectedProtocol.Http2, destination, pending, service: service);

    /// <param name="servicePort">The dialed address, if it is that of a Kubernetes Service.</param>
    private async Task RelayAsync(
        ListenerState listener, SocketStream client, Stream stream, RoutedCluster? cluster, PendingConnections.Entry pending,
        HttpSniffer? sniffer, IPEndPoint? servicePort)
    {
        pending.Dispose();
        if (cluster is null)
        {
            return;
        }

        using var entry = listener.Model.Ingress is null ? relays.Enter(client) : relays.EnterUnchecked(client);

        // Rate limits apply to ingress clients, but not to the local app.
        var from = client.ClientEndPoint;
        var caller = listener.Model.Ingress is null ? null
            : new ConnectionState(listener, from, isHttp: false, () => OpenTcpConnections.Abort(client)) { Pending = pending };
        var routed = cluster.Routes?.Connection() ?? cluster;
        await tcp.RelayAsync(listener, routed, stream, from, caller, sniffer: sniffer, successor: Successor);

        ClusterState? Successor() => servicePort is not null && routed == cluster && listener.Model.Capture is { } capture
            ? plaintext.SuccessorOf(cluster, capture, servicePort)
            : null;
    }

    private async Task ServeDestinationAsync(
        ListenerState listener, SocketStream client, IPEndPoint destination, EgressRouter.Match match, PendingConnections.Entry pending)
    {
        var sniffer = new HttpSniffer(LoopAffinity.Stay(client), time);
        if (match.Route is { } route)
        {
            if (listener.Model.Capture?.ClusterOf(route) is not { Model.Config: var config } cluster
                || DestinationSni.For(match.Host, config.Sni) is not { } sni)
            {
                log.LogDebug("Rejected a connection to {Host}: its cluster is missing, or the name is too long.", match.Host);
                client.Reset();
                return;
            }

            if (config.Protocol == ServiceProtocol.Tcp
                || (config.Protocol == ServiceProtocol.Auto && ClientPreface.Peek(client).Protocol == DetectedProtocol.Unknown))
            {
                var routed = cluster.Routes?.Connection() ?? cluster;
                using var entry = relays.Enter(client);
                await tcp.RelayAsync(
                    listener, routed, client, client.RemoteEndPoint, sniffer: config.Protocol == ServiceProtocol.Tcp ? null : sniffer,
                    serverName: match.Host, sni: routed == cluster ? sni : null);
                if (!sniffer.IsHttp) return;
            }
        }

        var isHttp2 = await sniffer.IsHttp2Async(options.ClientKeepAlive);
        await ServeHttpAsync(listener, client, client, isHttp2, destination, pending, sniffer.Input, isEgress: true);
    }

    private async ValueTask<DetectedProtocol> ProtocolOfAsync(ServiceProtocol declared, SocketStream client)
    {
        switch (declared)
        {
            case ServiceProtocol.Tcp:
                return DetectedProtocol.Unknown;
            case ServiceProtocol.Auto:
                return await ProtocolDetector.DetectAsync(client, options.DetectionTimeout, time.OnCurrentLoop());
            default:
                // Whatever is not HTTP/2 goes to the HTTP/1.1 parser: it answers garbage with 400.
                var found = await ProtocolDetector.DetectAsync(client, options.ClientKeepAlive, time.OnCurrentLoop());
                return found == DetectedProtocol.Http2 ? found : DetectedProtocol.Http1;
        }
    }

    private Task ServeHttpAsync(ListenerState listener, SocketStream client, Stream stream, bool isHttp2, IPEndPoint? destination,
        PendingConnections.Entry pending, Stream? input = null, Cluster? service = null, bool isEgress = false)
    {
        var isFromOutside = listener.Model.Ingress is not null;
        var pipeline = isFromOutside ? ingress : outbound;
        var guarded = isHttp2 && isFromOutside
            ? new FloodGuardStream(input ?? stream, new Http2FloodGuard(options, time), bounds.Floods)
            : input;
        if (isHttp2 && BypassesKestrel(listener.Model))
        {
            var socket = new Http2Socket(LoopAffinity.Stay(client), stream, guarded);
            var http2State = CreateState(socket.Abort);
            return Clients.TrackAsync(http2State, http.ServeAsync(socket, http2State, pipeline));
        }

        var id = string.Create(CultureInfo.InvariantCulture, $"out-{Interlocked.Increment(ref _lastId)}");
        var connection = new StreamConnection(client, stream, id, isHttp2, time, guarded);
        var state = CreateState(connection.Abort);
        return Clients.TrackAsync(state, http.ServeAsync(connection, state, isHttp2, listener.Model.Exposed.IsEmpty ? pipeline : null));

        ConnectionState CreateState(Action abort) => new(listener, client.ClientEndPoint, isHttp: true, abort)
        {
            Pending = pending,
            Destination = destination,
            DialedService = service,
            InProcess = InProcessTarget.Of(client),
            IsEgress = isEgress,
            IsTlsOffloaded = client.IsTlsOffloaded,
            ServerName = stream is SslStream tls ? HostSpelling.ToAscii(tls.TargetHostName) : null,
            VerifiedClient = (stream as IngressTlsStream)?.Client,
        };
    }

    /// <summary>Whether a listener's HTTP/2 goes to the proxy's own server.</summary>
    private bool BypassesKestrel(ListenerModel model) => options.FastestLane == Lane.Fast && model.Exposed.IsEmpty;
}
