using System.Net;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Authorization;
using Konsul.Mesh.Proxy.Core.Authorization.Tokens;
using Konsul.Mesh.Proxy.Core.Capture;
using Konsul.Mesh.Proxy.Core.FastLane;
using Konsul.Mesh.Proxy.Core.Gateway;
using Konsul.Mesh.Proxy.Core.Http;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.Proxy.Core.Inbound;
using Konsul.Mesh.Proxy.Core.Listeners;
using Konsul.Mesh.Proxy.Core.Outbound;
using Konsul.Mesh.Proxy.Core.RateLimiting;
using Konsul.Mesh.Proxy.Core.Redis;
using Konsul.Mesh.Proxy.Core.Routing;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Transport.Loops;
using Konsul.Mesh.Transport.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Yarp.ReverseProxy.Forwarder;

namespace Konsul.Mesh.Proxy.Core;

/// <summary>
/// The data plane of one sidecar. It is fed snapshots and an identity and knows no control plane: without news it goes on with what it has.
/// Snapshots are applied one at a time; traffic reads the published state without a lock.
/// </summary>
public sealed partial class ProxyEngine : IAsyncDisposable
{
    private static readonly TimeSpan SweepPeriod = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan DrainPoll = TimeSpan.FromMilliseconds(50);
    private readonly EngineContext _engine;
    private readonly IdentityState _identity;
    private readonly SocketTransport _sockets;
    private readonly AppPool _app;
    private readonly AppPool _exposed;
    private readonly HttpEngine _http;
    private readonly HttpForwarding _forwarding;
    private readonly InboundHandler _inbound;
    private readonly OutboundHandler _outbound;
    private readonly IngressHandler _ingress;
    private readonly PassingHandler _passing;
    private readonly FileSecrets _files;
    private readonly GatewayCompiler _gateway;
    private readonly ClusterCompiler _clusters;
    private readonly ListenerSet _listeners;
    private readonly DirectInstances _direct = new();
    private readonly RedisLink? _redis;
    private readonly RedisBudgets? _budgets;
    private readonly ServiceProvider _services;
    private readonly SemaphoreSlim _writer = new(1);
    private readonly ITimer _sweep;
    private volatile EngineModel _model = EngineModel.Empty;
    private volatile bool _draining;
    private int _disposed;

    /// <param name="options">Host settings.</param>
    /// <param name="identity">Where certificates come from.</param>
    /// <param name="loggers">Request-level events are Debug; nothing is logged per request at Information.</param>
    /// <param name="metrics">What is counted.</param>
    /// <param name="time">The clock; the system's by default.</param>
    /// <param name="random">Chance for balancing; the process's by default.</param>
    /// <param name="outside">For a terminating gateway: the certificates of the services that it stands for.</param>
    public ProxyEngine(
        ProxyEngineOptions options,
        IIdentitySource identity,
        ILoggerFactory loggers,
        MeshMetrics metrics,
        TimeProvider? time = null,
        IRandom? random = null,
        IOutsideIdentities? outside = null)
    {
        ArgumentNullException.ThrowIfNull(options);
        var clock = time ?? TimeProvider.System;
        _identity = new IdentityState(identity);
        var gatekeeper = new Gatekeeper(_identity, clock);
        var log = loggers.CreateLogger<ProxyEngine>();
        var tokens = new TokenProviders(clock, metrics.Tokens, log);
        var chance = random ?? SystemRandom.Instance;
        _redis = options.Redis is { } redis ? new RedisLink(redis, clock, chance, metrics.Redis, log) : null;
        _budgets = _redis is null ? null : new RedisBudgets(_redis, chance);
        var limits = new RateLimiter(_budgets, clock, metrics, log, options.TrustedHops);
        var loops = new EventLoopOptions { Count = options.EventLoops, ArePinned = options.PinEventLoops, Time = clock };
        _engine = new EngineContext(options, clock, chance, log, _identity, gatekeeper, tokens, limits, metrics)
        {
            Sockets = _sockets = SocketTransport.Create(options.EventLoops > 0 ? loops : null, log),
            Sessions = _redis is not null && options.SessionLifetime > TimeSpan.Zero ? new GatewaySessions(_redis, options.SessionLifetime, metrics.Sessions) : null,
        };
        _services = ForwarderServices();
        _app = new AppPool(options, _sockets, clock);
        _exposed = new AppPool(options, _sockets, clock);
        _http = new HttpEngine(_engine, loggers);
        var router = new RequestRouter(host => _model.Route(host));
        _forwarding = Forwarding(_services.GetRequiredService<IHttpForwarder>(), router);
        _outbound = new OutboundHandler(_engine, _http, new PeerLane(_engine, router));
        _inbound = new InboundHandler(_engine, _http, _app, _outbound, outside);
        _ingress = new IngressHandler(_engine, _outbound);
        _passing = new PassingHandler(_engine, _outbound);
        _files = new FileSecrets(_engine.Log);
        _gateway = new GatewayCompiler(options, _files);
        _clusters = new ClusterCompiler(_engine, new MeshDialer(_sockets, options.PeerAckTimeout, clock, new OutsideTls(_files)));
        _listeners = new ListenerSet(_engine);
        _sweep = clock.CreateTimer(_ => Sweep(), null, SweepPeriod, SweepPeriod);
        _identity.Changed += RetireStaleLinks;
    }

    /// <summary>The snapshot in force; <see cref="ProxySnapshot.Empty"/> before the first.</summary>
    public ProxySnapshot Current => _model.Snapshot;

    /// <summary>Starts the HTTP engine; ports are bound by snapshots.</summary>
    public Task StartAsync(CancellationToken cancellation = default) => _http.StartAsync(_forwarding, cancellation);

    /// <summary>Binds the inbound port before a snapshot names it, so that it can be registered. Clients wait in the kernel until then.</summary>
    /// <param name="wish">Port 0 asks for a free one.</param>
    /// <exception cref="System.Net.Sockets.SocketException">The address is taken.</exception>
    public IPEndPoint ReserveInbound(IPEndPoint wish) => _listeners.Reserve(wish);

    /// <summary>Puts a snapshot in force, as a whole or not at all.</summary>
    /// <returns>Null when it is in force, else why it was refused.</returns>
    public async ValueTask<string?> ApplyAsync(ProxySnapshot snapshot, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(snapshot);
        if (_redis is not null)
        {
            // Else a proxy would begin with its own part of budgets that others have used up already.
            await _redis.Started.ConfigureAwait(false);
        }

        await _writer.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            return _draining ? "This proxy is draining." : Apply(_direct.AddTo(snapshot));
        }
        finally
        {
            _writer.Release();
        }
    }

    /// <summary>What callers from outside are shown at each port with TLS; none before there is an identity.</summary>
    public IEnumerable<ServedCertificate> ServedCertificates => _identity.Current is { } own
        ? _model.Listeners.Values.SelectMany(l => l.Model.Ingress?.Served(l.Model.Name, own.Identity.Handshake) ?? [])
        : [];

    public EngineDescription Describe() => EngineDescriber.Describe(_model, _engine, _draining);

    /// <summary>That part of <see cref="Describe"/> which does not grow with the endpoints.</summary>
    public IReadOnlyList<ListenerDescription> DescribeListeners() => EngineDescriber.Listeners(_model);

    /// <summary>Takes nothing new, tells peers and clients so, waits for what is in flight and cuts what is left at the limit.</summary>
    public async Task DrainAsync(TimeSpan limit, CancellationToken cancellation = default)
    {
        using var deadline = new CancellationTokenSource(limit, _engine.Time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token, cancellation);
        await StopAcceptingAsync().ConfigureAwait(false);
        await _http.StopAsync(either.Token).ConfigureAwait(false);
        try
        {
            while (_outbound.OpenTcp > 0 || _engine.Gatekeeper.OpenConnections > 0)
            {
                await Task.Delay(DrainPoll, _engine.Time, either.Token).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException)
        {
            _outbound.AbortTcp();
            _engine.Gatekeeper.AbortAll();
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _disposed, 1) != 0)
        {
            return;
        }

        await _sweep.DisposeAsync().ConfigureAwait(false);
        await StopAcceptingAsync().ConfigureAwait(false);
        _outbound.AbortTcp();
        _engine.Gatekeeper.AbortAll();
        await _http.DisposeAsync().ConfigureAwait(false);
        foreach (var cluster in _model.Clusters.Values)
        {
            cluster.Retire();
        }

        _identity.Changed -= RetireStaleLinks;
        _identity.Dispose();
        _inbound.Dispose();
        _engine.Tokens.Dispose();
        _engine.AccessLog.Dispose();
        if (_redis is not null)
        {
            await _redis.DisposeAsync().ConfigureAwait(false);
        }

        _ingress.Dispose();
        _app.Dispose();
        _exposed.Dispose();
        await _sockets.DisposeAsync().ConfigureAwait(false);
        await _services.DisposeAsync().ConfigureAwait(false);
        _writer.Dispose();
    }

    private HttpForwarding Forwarding(IHttpForwarder forwarder, RequestRouter router)
    {
        var config = new ForwarderConfigs(_engine.Options.RequestIdleTimeout);
        var peers = new PeerForwarding(_engine, router, new PeerAttempts(_engine, forwarder, config));
        return new HttpForwarding(_engine, new AppForwarding(_engine, forwarder, _app, config, peers), peers, new ExposedForwarding(forwarder, _exposed, config));
    }

    /// <summary>YARP's forwarder and nothing else of it; it gets no logger, since it formats a line per request for one.</summary>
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

        var (plan, refusal) = ListenerPlan.Of(next, clusters, ports);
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

        _app.ConnectTimeout = next.Inbound is { ConnectTimeout.Ticks: > 0 } inbound ? inbound.ConnectTimeout : _engine.Options.LocalConnectTimeout;
        ClusterCompiler.Update(clusters, old, next);
        RouteTableCompiler.Publish(routes, clusters);
        _identity.UseBundle(next.TrustBundle);
        _engine.Tokens.Use(next.Intentions.TokenProviders, next.OutsideIntentions.Values.SelectMany(i => i.TokenProviders).Concat(next.Gateway?.TokenProviders ?? []));
        _engine.Limits.Publish(next.RateLimits);
        _engine.AccessLog.Use(next.Inbound?.AccessLogs ?? next.Gateway?.AccessLogs);
        _engine.Gatekeeper.Publish(next.Intentions, next.OutsideIntentions);
        foreach (var (listener, model) in models)
        {
            listener.Model = model;
        }

        _model = new EngineModel(next, clusters, listeners);
        foreach (var (listener, model) in models)
        {
            listener.Start(model.PassesOn ? _passing : model.TakesPeers ? _inbound : model.Ingress is not null ? _ingress : _outbound);
        }

        foreach (var gone in old.Listeners.Values.Except(listeners.Values))
        {
            gone.Stop();
            gone.Model = ListenerModel.Removed;
        }

        ClusterCompiler.Retire(clusters, old);
        _files.Keep([.. ports.SelectMany(p => p.Model.Ingress?.Secrets ?? [])]);
        _engine.Metrics.Snapshot.Version.Set((long)next.Version);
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
        }).ConfigureAwait(false);

        // What was accepted at the last moment is among the arrivals then.
        await Task.WhenAll(_model.Listeners.Values.Select(l => l.Accepting)).ConfigureAwait(false);
    }

    private void Sweep()
    {
        _engine.Gatekeeper.Sweep();
        _engine.Limits.Sweep();
        _engine.Memory.Sweep(_model.Listeners.Values.Sum(l => l.OpenConnections));
        _files.Refresh();
        RetireStaleLinks();
        foreach (var cluster in _model.Clusters.Values)
        {
            cluster.Sweep();
        }
    }

    private void RetireStaleLinks()
    {
        foreach (var cluster in _model.Clusters.Values)
        {
            cluster.RetireStale(_identity.Current);
        }
    }
}
