using System.Net;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.AccessLogs;
using Konsul.Mesh.Proxy.Core.Authorization;
using Konsul.Mesh.Proxy.Core.Clusters;
using Konsul.Mesh.Proxy.Core.Clusters.Dialing;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Forwarding.Kestrel;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.Forwarding.Tcp;
using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;
using Konsul.Mesh.Proxy.Core.Gateways.Caching;
using Konsul.Mesh.Proxy.Core.Gateways.Ingress;
using Konsul.Mesh.Proxy.Core.Gateways.Mesh;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.Proxy.Core.Inbound;
using Konsul.Mesh.Proxy.Core.Jwt;
using Konsul.Mesh.Proxy.Core.Listeners;
using Konsul.Mesh.Proxy.Core.Listeners.Capture;
using Konsul.Mesh.Proxy.Core.Management;
using Konsul.Mesh.Proxy.Core.Outbound;
using Konsul.Mesh.Proxy.Core.RateLimiting;
using Konsul.Mesh.Proxy.Core.Redis;
using Konsul.Mesh.Proxy.Core.Routing;
using Konsul.Mesh.Proxy.Core.Tracing;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Loops;
using Konsul.Mesh.Transport.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Yarp.ReverseProxy.Forwarder;

namespace Konsul.Mesh.Proxy.Core;

/// <summary>
/// The data plane of one sidecar or gateway. It is driven by snapshots and an identity source, and keeps serving its last configuration
/// without a control plane. Snapshots are applied one at a time; traffic reads the published state without a lock.
/// </summary>
public sealed partial class ProxyEngine : IAsyncDisposable
{
    private static readonly TimeSpan SweepPeriod = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan DrainPoll = TimeSpan.FromMilliseconds(50);
    private readonly ProxyEngineOptions _options;
    private readonly MeshMetrics _metrics;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private readonly ConnectionAuthorizer _authorizer;
    private readonly TokenProviders _tokens;
    private readonly RateLimiter _rateLimiter;
    private readonly AccessLog _accessLog;
    private readonly RequestReporter _reporter;
    private readonly SessionCounter? _sessions;
    private readonly Tracer? _tracer;
    private readonly MemoryLimiter _memory;
    private readonly OpenTcpConnections _relays = new();
    private readonly InboundTls _inboundTls;
    private readonly IdentityState _identity;
    private readonly RenewalClient _renewals;
    private readonly SocketTransport _sockets;
    private readonly AppPool _app;
    private readonly AppPool _exposed;
    private readonly KestrelHost _http;
    private readonly RequestDispatcher _dispatcher;
    private readonly InboundHandler _inbound;
    private readonly OutboundHandler _outbound;
    private readonly IngressHandler _ingress;
    private readonly SniPassthroughHandler _sniPassthrough;
    private readonly FileSecrets _files;
    private readonly GatewayCompiler _gateway;
    private readonly ClusterCompiler _clusters;
    private readonly ListenerSet _listeners;
    private readonly DirectInstances _direct;
    private readonly RedisLink? _redis;
    private readonly RedisBudgets? _budgets;
    private readonly ServiceProvider _services;
    private readonly SemaphoreSlim _writer = new(1);
    private readonly ITimer _sweep;
    private readonly GatewayMonitor _gateways;
    private volatile EngineModel _model = EngineModel.Empty;
    private volatile bool _draining;
    private int _disposed;

    /// <param name="loggers">Request-level events are Debug; nothing is logged per request at Information.</param>
    /// <param name="time">Defaults to the system clock.</param>
    /// <param name="random">For load balancing; defaults to the shared generator.</param>
    /// <param name="outside">The certificates of a terminating gateway's linked services.</param>
    public ProxyEngine(
        ProxyEngineOptions options,
        IIdentitySource identity,
        ILoggerFactory loggers,
        MeshMetrics metrics,
        TimeProvider? time = null,
        IRandom? random = null,
        IExternalServiceIdentities? outside = null)
    {
        ArgumentNullException.ThrowIfNull(options);
        var clock = time ?? TimeProvider.System;
        var rng = random ?? SystemRandom.Instance;
        var log = loggers.CreateLogger<ProxyEngine>();
        (_options, _metrics, _time, _log) = (options, metrics, clock, log);

        _identity = new IdentityState(identity);
        _files = new FileSecrets(clock, log);
        _authorizer = new ConnectionAuthorizer(_identity, clock);
        _tokens = new TokenProviders(clock, metrics.Tokens, log);
        _redis = options.Redis is { } redis ? new RedisLink(redis, clock, rng, metrics.Redis, log) : null;
        _budgets = _redis is null ? null : new RedisBudgets(_redis, rng);
        _rateLimiter = new RateLimiter(_budgets, clock, metrics, log, options.TrustedHops);
        _accessLog = new AccessLog(metrics.Registry);
        _reporter = new RequestReporter(_accessLog, metrics, options, clock);
        _sessions = HasSessions ? new SessionCounter(_redis!, metrics.Sessions, clock) : null;
        _responseCache = options.ResponseCacheBytes > 0
            ? new ResponseCache(options.ResponseCacheBytes, metrics.ResponseCache, clock)
            : null;
        _tracer = options.Tracing is { } tracing ? new Tracer(tracing, metrics.Traces, clock, loggers.CreateLogger<Tracer>()) : null;
        _memory = new MemoryLimiter(options.MaxMemoryBytes, options.ProcessMemory, options.Buffers.Pool);
        var shares = new ConnectionShares();
        var loops = new EventLoopOptions { Count = options.EventLoops, ArePinned = options.PinEventLoops, Time = clock };
        _sockets = SocketTransport.Create(options.EventLoops > 0 ? loops : null, options.Buffers, log);

        var (drain, pending, reporter) = (new DrainState(options.Buffers), new PendingConnections(), _reporter);
        var tcp = new TcpProxy(_identity, _rateLimiter, reporter, options.Buffers, options.MaxAttempts, clock, log);
        _gateways = new GatewayMonitor(GatewaysInUse, clock, rng, log);
        var origination = new TlsOrigination(_files);
        var dialer = _dialer = new MeshDialer(_sockets, options.PeerAckTimeout, clock, origination, _gateways)
        { Network = options.Network, IsOwnListener = IsOwnListener };
        (_egress, _hosts) = (CreateEgressRouter(), CreateDestinationHosts(dialer, rng));
        _services = ForwarderServices();
        _app = new AppPool(options, _sockets, clock);
        _exposed = new AppPool(options, _sockets, clock);
        _localAuthorizers = new AppPool(options with { MaxLocalConnections = int.MaxValue }, _sockets, clock);
        _externalAuthorizer = CreateExternalAuthorizer();
        _http = new KestrelHost(options, drain, pending, clock, loggers);
        var forwarding = new ForwardingServices(options, _tokens, _tracer, reporter, metrics.Retries, drain, clock, rng);
        var mirrors = new RequestMirror(_identity, metrics.Mirrors, clock, log);
        var sessions = HasSessions ? new GatewaySessions(_redis!, options.SessionLifetime, metrics.Sessions) : null;
        var outbound = new OutboundPipeline(forwarding, host => _model.Route(host), new RetryingSender(_identity, clock), mirrors, _hosts);
        var inbound = new InboundPipeline(forwarding, _rateLimiter, _app, outbound, metrics.Authorization, _externalAuthorizer);
        var ingress = new IngressPipeline(forwarding, _rateLimiter, sessions, _responseCache, outbound, _externalAuthorizer);
        var yarp = new YarpSender(_services.GetRequiredService<IHttpForwarder>(), options, clock);
        _dispatcher = new RequestDispatcher(forwarding, yarp, inbound, outbound, ingress, new ExposedPathForwarder(_exposed));

        _outbound = new OutboundHandler(_http, outbound, ingress, tcp, _egress, _relays, options, metrics.Bounds, clock, log);
        _inboundTls = new InboundTls(_identity, outside, options, metrics.Bounds, clock, log);
        _inbound = new InboundHandler(
            _inboundTls, _authorizer, _rateLimiter, _identity, _http, inbound,
            _app, tcp, new PermissiveInbound(_app, _relays, reporter, metrics), reporter, options, metrics, clock, _hosts);
        _ingress = new IngressHandler(_outbound, _identity, options, clock);
        _sniPassthrough = new SniPassthroughHandler(tcp, _relays, options.HandshakeTimeout, clock, log);

        _renewals = new RenewalClient(dialer, clock, log);
        RoutedCluster Create(Cluster config, ProxySnapshot snapshot) => new(
            config, snapshot.Service, dialer, _identity, options, metrics, clock, rng, log, snapshot.Inbound is { IsPod: true });
        (_clusters, _direct) = (new ClusterCompiler(Create), new DirectInstances(Create));
        _gateway = new GatewayCompiler(options, _files);
        _listeners = new ListenerSet(
            (socket, model) => new ListenerState(socket, model, options, _sockets, pending, _memory, shares, metrics.Bounds, clock, log),
            options.ListenBacklog, log);
        _sweep = clock.CreateTimer(_ => Sweep(), null, SweepPeriod, SweepPeriod);
        _identity.Changed += RetireStaleLinks;
        options.Buffers.Holders.Reset += CountBufferReset;
    }

    /// <summary>The active snapshot; <see cref="ProxySnapshot.Empty"/> before the first.</summary>
    public ProxySnapshot Current => _model.Snapshot;

    /// <summary>Consulted before a transparent proxy looks up a destination. Set it before the first snapshot.</summary>
    public IServiceLoader? ServiceLoader { get; set; }

    private bool HasSessions => _redis is not null && _options.SessionLifetime > TimeSpan.Zero;

    /// <summary>Whether a peer still knows an open connection by an earlier certificate.</summary>
    internal bool HasUnannouncedRenewals => _renewals.HasUnannounced(_identity.Current);

    private IEnumerable<ClusterState> AllClusters => _model.Clusters.Values.Concat(_direct.Clusters).Concat(_hosts.Clusters);

    /// <summary>Starts Kestrel; ports are bound by snapshots.</summary>
    public Task StartAsync(CancellationToken cancellation = default) => _http.StartAsync(_dispatcher, cancellation);

    /// <summary>Binds the inbound port before a snapshot names it, so that it can be registered. Clients wait in the kernel until then.</summary>
    /// <param name="wish">Port 0 asks for a free one.</param>
    /// <exception cref="System.Net.Sockets.SocketException">The address is taken.</exception>
    public IPEndPoint ReserveInbound(IPEndPoint wish) => _listeners.Reserve(wish);

    /// <summary>Applies a snapshot atomically.</summary>
    /// <returns>Null on success, otherwise why it was rejected.</returns>
    public async ValueTask<string?> ApplyAsync(ProxySnapshot snapshot, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(snapshot);
        if (_redis is not null)
        {
            // Otherwise the proxy would start with its local share of budgets that other proxies have already exhausted.
            await _redis.Started;
        }

        await _writer.WaitAsync(cancellation);
        try
        {
            // A connection that was accepted before the drain may still need its service loaded.
            var isLoading = snapshot.Inbound?.Capture is not null && snapshot.Inbound == Current.Inbound
                && snapshot.Outbound == Current.Outbound;
            return _draining && !isLoading ? "This proxy is draining." : Apply(snapshot);
        }
        finally
        {
            _writer.Release();
        }
    }

    /// <summary>The certificates of the ingress TLS ports; empty until the proxy has an identity.</summary>
    public IEnumerable<ServedCertificate> ServedCertificates => _identity.Current is { } own
        ? _model.Listeners.Values.SelectMany(l => l.Model.Ingress?.Served(l.Model.Name, own.Identity.Handshake) ?? [])
        : [];

    public EngineDescription Describe() =>
        EngineDescriber.Describe(_model, _identity.Current?.Identity, _authorizer.OpenConnections, _draining, _time);

    /// <summary>That part of <see cref="Describe"/> which does not grow with the endpoints.</summary>
    public IReadOnlyList<ListenerDescription> DescribeListeners() => EngineDescriber.Listeners(_model);

    /// <summary>Describes a cluster that is not in the snapshot, and so has had no traffic.</summary>
    public ClusterDescription DescribeUnloaded(Cluster cluster, IEnumerable<Endpoint> endpoints) =>
        EngineDescriber.Unloaded(cluster, endpoints, Current.Inbound?.Place.Node ?? "");

    /// <summary>Stops accepting, notifies peers and clients, and waits for in-flight traffic. Aborts the rest at the deadline.</summary>
    public async Task DrainAsync(TimeSpan limit, CancellationToken cancellation = default)
    {
        using var deadline = new CancellationTokenSource(limit, _time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token, cancellation);
        await StopAcceptingAsync();
        await _http.StopAsync(either.Token);
        try
        {
            while (_relays.Count > 0 || _authorizer.OpenConnections > 0)
            {
                await Task.Delay(DrainPoll, _time, either.Token);
            }
        }
        catch (OperationCanceledException)
        {
            _relays.AbortAll();
            _authorizer.AbortAll();
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _disposed, 1) != 0)
        {
            return;
        }

        await _sweep.DisposeAsync();
        _gateways.Dispose();
        await StopAcceptingAsync();
        _relays.AbortAll();
        _authorizer.AbortAll();
        await _http.DisposeAsync();
        foreach (var cluster in AllClusters)
        {
            cluster.Retire();
        }

        _identity.Changed -= RetireStaleLinks;
        _options.Buffers.Holders.Reset -= CountBufferReset;
        _identity.Dispose();
        _inboundTls.Dispose();
        _tokens.Dispose();
        _accessLog.Dispose();
        _sessions?.Dispose();
        _responseCache?.Dispose();
        if (_redis is not null)
        {
            await _redis.DisposeAsync();
        }

        _ingress.Dispose();
        _app.Dispose();
        _exposed.Dispose();
        _localAuthorizers.Dispose();
        await _sockets.DisposeAsync();
        await _services.DisposeAsync();
        _tracer?.Dispose();
        _writer.Dispose();
    }

    /// <summary>Registers only YARP's forwarder. It gets no log provider, because it would format a line per request.</summary>
    private static ServiceProvider ForwarderServices() => new ServiceCollection().AddLogging().AddHttpForwarder().BuildServiceProvider();

    /// <summary>
    /// 1. Plan (pure) and bind what is new: whatever can fail comes first. 2. Clusters, then routes and rules, then listeners: make before break.
    /// 3. Publish. 4. Close what is gone.
    /// </summary>
    private string? Apply(ProxySnapshot next)
    {
        var old = _model;
        var clusters = _clusters.Next(old, next);
        var (ports, unusable) = _gateway.Compile(next, clusters);
        if (ports is null)
        {
            return unusable;
        }

        var appPorts = next.Inbound is { IsPod: true } pod
            ? new AppPorts(pod, old.Listeners.Values.Select(l => l.Model.Ports).FirstOrDefault(p => p is not null), _time)
            : null;
        var (plan, refusal) = ListenerPlan.Of(next, clusters, ports, CaptureModel.Of(next, clusters, _direct, ServiceLoader), appPorts);
        if (plan is null)
        {
            return refusal;
        }

        if (RouteTableCompiler.Compile(old.Snapshot, next, clusters, out var routes) is { } senseless)
        {
            return senseless;
        }

        var (listeners, unbound) = _listeners.Bind(plan, old.Listeners, out var models);
        if (listeners is null)
        {
            return unbound;
        }

        _app.ConnectTimeout = next.Inbound is { ConnectTimeout.Ticks: > 0 } inbound ? inbound.ConnectTimeout : _options.LocalConnectTimeout;
        ClusterCompiler.Update(clusters, old, next);
        RouteTableCompiler.Publish(routes, clusters);
        _direct.Publish(next);
        _identity.UseBundle(next.TrustBundle);
        _identity.Peerings.Publish(next.TrustBundle.Peers, next.Exports);
        _tokens.Use(next.Intentions.TokenProviders,
            next.OutsideIntentions.Values.SelectMany(i => i.TokenProviders).Concat(next.Gateway?.TokenProviders ?? []));
        _rateLimiter.Publish(next.RateLimits);
        _accessLog.Use(next.Inbound?.AccessLogs ?? next.Gateway?.AccessLogs);
        _tracer?.Start(next.Service, _options.InstanceId);
        _authorizer.Publish(next.Intentions, next.OutsideIntentions);
        _externalAuthorizer.IngressChecks = next.Gateway?.Checks;
        _relays.RefuseUnchecked((next.Gateway?.Checks ?? next.Intentions.Checks).Count > 0);
        foreach (var (listener, model) in models)
        {
            listener.Model = model;
        }

        _model = new EngineModel(next, clusters, listeners);
        foreach (var (listener, model) in models)
        {
            listener.Start(
                model.IsSniPassthrough ? _sniPassthrough
                : model.AcceptsPeers ? _inbound
                : model.Ingress is not null ? _ingress
                : _outbound);
        }

        foreach (var gone in old.Listeners.Values.Except(listeners.Values))
        {
            gone.Retire(listeners.Values.FirstOrDefault(l => l.Address.Port == gone.Address.Port && l.Model.Name == gone.Model.Name));
        }

        ClusterCompiler.Retire(clusters, old);
        _app.Keep(models.SelectMany(m => m.Model.Ports?.All ?? (m.Model.Inbound is { } app ? [app] : [])), next.Inbound);
        _exposed.Keep(models.SelectMany(m => m.Model.Exposed.Select(e => e.App)));
        _files.Keep(
            [.. ports.SelectMany(p => p.Model.Ingress?.Secrets ?? [])],
            (next.Gateway?.Outside ?? []).Select(name => next.Clusters.GetValueOrDefault(name)?.Outside).OfType<OutsideRules>()
                .SelectMany(tls => new[] { (tls.CertFile, tls.KeyFile), (tls.CaFile, "") }));
        _metrics.Snapshot.Version.Set((long)next.Version);
        return null;
    }

    private async Task StopAcceptingAsync()
    {
        await WriteAsync(() =>
        {
            _draining = true;
            foreach (var listener in _model.Listeners.Values)
            {
                listener.Stop();
            }

            _listeners.Stop();
        });

        // After this, connections accepted at the last moment are counted as pending.
        await Task.WhenAll(_model.Listeners.Values.Select(l => l.Accepting));
    }
}
