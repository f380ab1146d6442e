using System.Net.Sockets;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Forwarding.Kestrel;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.Forwarding.Tcp;
using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;
using Konsul.Mesh.Proxy.Core.Gateways.Ingress;
using Konsul.Mesh.Proxy.Core.Gateways.Mesh;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.Proxy.Core.Inbound;
using Konsul.Mesh.Proxy.Core.Listeners;
using Konsul.Mesh.Proxy.Core.Outbound;
using Konsul.Mesh.Proxy.Core.Requests;
using Konsul.Mesh.Transport.Buffers;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Yarp.ReverseProxy.Forwarder;

namespace Konsul.Mesh.Proxy.Core.Management;

/// <summary>
/// Builds the ways that traffic takes through the features. A listener gives each connection to the handler of its kind. The handler
/// relays it as TCP, or runs its requests through the inbound, outbound or ingress pipeline.
/// </summary>
internal sealed class DataPaths : IDisposable
{
    private readonly EngineParts _parts;
    private readonly PendingConnections _pending = new();
    private readonly AppPool _exposedApps;
    private readonly RequestDispatcher _dispatcher;
    private readonly InboundHandler _inbound;
    private readonly OutboundHandler _outbound;
    private readonly IConnectionHandler _fromApp;
    private readonly IngressHandler _ingress;
    private readonly SniPassthroughHandler _sniPassthrough;

    /// <param name="outside">The certificates of a terminating gateway's linked services.</param>
    public DataPaths(EngineParts parts, IExternalServiceIdentities? outside, ILoggerFactory loggers)
    {
        _parts = parts;
        var (options, metrics, time, random, log) = parts.Context;
        var identity = parts.Identity;
        var model = parts.Model;
        var reporter = parts.Reporting.Reporter;
        var limiter = parts.RateLimits.Limiter;
        var external = parts.Authorization.External;
        var hosts = parts.Clusters.DestinationHosts;
        var plaintext = parts.Clusters.Plaintext;
        var drain = new DrainState(options.Buffers);
        App = new AppPool(options, parts.Sockets, time, log) { IsForPeers = true };
        _exposedApps = new AppPool(options, parts.Sockets, time, log);

        // Requests. The inbound pipeline of a terminating gateway and the ingress pipeline both end in the outbound one.
        var services = new ForwardingServices(
            options, parts.Tokens, parts.Tracer, reporter, metrics.Retries, parts.Concurrency, drain, time, random);
        var mirrors = new RequestMirror(identity, options.Buffers, metrics.Mirrors, time, log);
        var sender = new RetryingSender(identity, time) { SuccessorOf = plaintext.SuccessorOf };
        var outbound = new OutboundPipeline(services, host => model.Current.Route(host), sender, mirrors, hosts, plaintext);
        var inbound = new InboundPipeline(services, limiter, App, outbound, metrics.Authorization, external);
        var ingress = new IngressPipeline(services, limiter, parts.Gateway.Sessions, parts.Gateway.Cache, outbound, external);

        // The general path, through Kestrel and YARP, takes the requests that the fast path cannot. YARP gets no log provider, because it
        // would format a line per request.
        YarpServices = new ServiceCollection().AddLogging().AddHttpForwarder().BuildServiceProvider();
        var yarp = new YarpSender(YarpServices.GetRequiredService<IHttpForwarder>(), options, time);
        _dispatcher = new RequestDispatcher(services, yarp, inbound, outbound, ingress, new ExposedPathForwarder(_exposedApps));
        Http = new KestrelHost(options, drain, _pending, reporter, time, loggers);

        // Connections.
        ConnectionMemory = new ConnectionMemory(options.Buffers, metrics.Bounds);
        var tcp = new TcpProxy(identity, limiter, reporter, options.Buffers, options.MaxAttempts, time, log);
        var permissive = new PermissiveInbound(App, parts.Relays, reporter, metrics);
        InboundTls = new InboundTls(identity, outside, options, metrics.Bounds, time, log);
        _inbound = new InboundHandler(
            InboundTls, parts.Authorization.Intentions, limiter, identity, Http, inbound, App, tcp, permissive, reporter, options, metrics,
            time, hosts);
        _outbound = new OutboundHandler(
            Http, outbound, ingress, tcp, parts.Egress.Router, plaintext, parts.Relays, options, metrics.Bounds, time, log);
        _fromApp = options.LocalClients is { } guard ? new GuardedOutboundHandler(_outbound, guard, options) : _outbound;
        InProcess = new InProcessDialer(
            CreateListener(socket: null, ListenerModel.Removed), _outbound, host => model.Current.Route(host), parts.Egress.Passthrough);
        var connections = new ConnectionRouter(tcp, parts.Relays, options.HandshakeTimeout, options.TransportTime);
        var balancers = new TrustedBalancers(options, time, log);
        _ingress = new IngressHandler(
            _outbound, connections, balancers, new RefusedClientLog(time, log), identity, options, time);
        _sniPassthrough = new SniPassthroughHandler(tcp, parts.Relays, options.HandshakeTimeout, options.TransportTime, log);
    }

    /// <summary>The connections to the local app.</summary>
    public AppPool App { get; }

    /// <summary>Serves the HTTP connections of all listeners.</summary>
    public KestrelHost Http { get; }

    public ConnectionMemory ConnectionMemory { get; }

    public InProcessDialer InProcess { get; }

    public InboundTls InboundTls { get; }

    public ServiceProvider YarpServices { get; }

    /// <summary>The open connections from peers, and the HTTP connections from the app or from a gateway's clients.</summary>
    public IEnumerable<ConnectionState> Connections => _parts.Authorization.Intentions.Connections.Concat(_outbound.Clients.All);

    public void Start() => Http.Start(_dispatcher);

    public ListenerState CreateListener(Socket? socket, ListenerModel model)
    {
        var (options, metrics, time, _, log) = _parts.Context;
        var memory = _parts.Memory.Limiter;
        return new ListenerState(socket, model, options, _parts.Sockets, _pending, memory, ConnectionMemory, metrics.Bounds, time, log);
    }

    public IConnectionHandler HandlerOf(ListenerModel model) => model switch
    {
        { IsSniPassthrough: true } => _sniPassthrough,
        { AcceptsPeers: true } => _inbound,
        { Ingress: not null } => _ingress,
        { Exposed.IsEmpty: false } => _outbound,
        _ => _fromApp,
    };

    /// <summary>Closes the pools of the app's ports that none of the listeners leads to.</summary>
    public void RetireAppPorts(ProxySnapshot snapshot, IReadOnlyList<ListenerModel> listeners)
    {
        App.Keep(listeners.SelectMany(AppPortsOf), snapshot.Inbound);
        _exposedApps.Keep(listeners.SelectMany(listener => listener.Exposed.Select(path => path.App)));
    }

    /// <summary>Leaves <see cref="Http"/>, <see cref="InboundTls"/> and <see cref="YarpServices"/> to the engine.</summary>
    public void Dispose()
    {
        _ingress.Dispose();
        App.Dispose();
        _exposedApps.Dispose();
    }

    private static IEnumerable<InboundListener> AppPortsOf(ListenerModel listener) => listener switch
    {
        { Ports: { } ofPod } => ofPod.All,
        { Inbound: { } only } => [only],
        _ => [],
    };
}
