using Konsul.Mesh.Api.Features.Monitoring;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Dns;
using Konsul.Mesh.Hosting;
using Konsul.Mesh.Hosting.Admin;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Model;
using Konsul.Mesh.Proxy.Control;
using Konsul.Mesh.Proxy.Control.AgentApi;
using Konsul.Mesh.Proxy.NodeAgent.Cache;
using Konsul.Mesh.Proxy.NodeAgent.Configuration;
using Konsul.Mesh.Proxy.NodeAgent.Discovery;
using Konsul.Mesh.Proxy.NodeAgent.Edge;
using Konsul.Mesh.Proxy.NodeAgent.Local;
using Konsul.Mesh.Proxy.NodeAgent.Servers;
using Konsul.Mesh.Proxy.NodeAgent.Sync;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Commands;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.NodeAgent;

/// <summary>Composes and runs a node agent. It serves its saved state immediately, and needs a server only on its first start.</summary>
internal sealed class NodeAgentHost : IAsyncDisposable
{
    private static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(10);
    private static readonly string[] Reloadable = [CommonOptions.LogLevel, "token", "default-token", "node-meta", "service-port"];

    private readonly CancellationTokenSource _stop = new();
    private readonly AgentTokens _ownTokens = new();
    private readonly ProgramContext _context;
    private readonly AgentOptions _options;
    private readonly Func<OptionValues, AgentOptions> _read;
    private readonly ILogger _log;
    private readonly AgentMetrics _metrics;
    private readonly ServerTrust _trust;
    private readonly ServerPool _pool;
    private readonly ServerClient _servers;
    private readonly AclLogin? _login;
    private readonly WatchCache _cache;
    private readonly CacheFile _cacheFile;
    private readonly TokenCache _tokens;
    private readonly RemoteCallers _remote;
    private readonly LocalCatalog _local;
    private readonly LocalApi _api;
    private readonly LocalNode _node;
    private readonly NodeSync _sync;
    private readonly WriteQueue? _queue;
    private readonly OfflineKv? _offline;
    private volatile AgentProcess? _process;
    private volatile bool _leaves;
    private DnsServer? _dns;

    public NodeAgentHost(ProgramContext context, AgentOptions options, string directory, Func<OptionValues, AgentOptions> read)
    {
        (_context, _options, _read, _leaves) = (context, options, read, options.LeavesOnExit);
        var time = context.Time;
        _log = context.Logging.Factory.CreateLogger<NodeAgentHost>();
        _metrics = new AgentMetrics(context.Metrics);
        _trust = new ServerTrust(options.ServerRoots, directory, time, _log);
        if (_trust.Pinned is null && options is { IssuerRoots: null, TrustsFirstServer: false })
            FirstContact.RequireLoopback(options.Servers, context.Values.Spelling);
        _local = new LocalCatalog(directory, options.Node, _log);
        _pool = new ServerPool([.. options.Servers.OrderBy(_ => SystemRandom.Instance.NextDouble())], _trust, options.Token, time, _log)
        {
            IssuerRoots = options.IssuerRoots,
        };
        _ownTokens.Changed += OnToken;
        _ownTokens.TrySet("default", options.DefaultToken ?? "");
        _servers = new ServerClient(_pool, options.Node, time);
        if (options.Login is { } login)
            _login = new AclLogin(login, _pool, new ServerApi(_pool, "", time), time, SystemRandom.Instance, _log);
        _cache = new WatchCache(_servers, options.CacheSize, options.ByteBudget, _metrics, time, _stop.Token);
        _cacheFile = new CacheFile(directory, _cache, _servers, time, _log);
        _cacheFile.Load();
        _tokens = new TokenCache(_cache, _servers, time);
        _remote = new RemoteCallers(options, _tokens);
        _api = new LocalApi(context, options.Node, _tokens, _ownTokens);
        _node = new LocalNode(context, options, directory, _local, _api);
        var heartbeats = new HeartbeatSender(_pool, _servers, time);
        _sync = new NodeSync(_local, _servers, heartbeats, _cache, options.SyncInterval, _metrics, time, _log)
        {
            Reporter = options.ReportMetrics == "off" ? null : new MetricsReporter(context.Metrics, options.ReportMetrics == "node", time),
            Conditions = context.Logging.Conditions,
        };

        // Writes that were queued before the mode was changed are still delivered.
        if (options.IsEdge || Directory.Exists(Path.Combine(directory, "queue")))
            _queue = new WriteQueue(directory, options.QueueSize, options.ByteBudget, _metrics);
        if (options.QueueSize > 0)
            _offline = new OfflineKv(_queue!, _cache, _cacheFile, _tokens, _servers, _api, time);
    }

    /// <param name="ceiling">Null if the process has no memory limit.</param>
    /// <param name="earlyWarning">From before there was a log.</param>
    public async Task<int> RunAsync(MemoryCeiling? ceiling = null, string? earlyWarning = null)
    {
        foreach (var warning in _options.Warnings.Append(earlyWarning).OfType<string>())
            _log.LogWarning("{Warning}", warning);
        _offline?.MaxListedBytes = ceiling?.MaxResponseBytes ?? long.MaxValue;
        if (_options.Directory is null)
            _log.LogWarning("Without --cache-dir, a restart loses the services that were registered through the API.");
        var ready = _context.Readiness.Add("cluster", "no server has responded yet");
        using var working = _context.Drain.Watch();
        using var signals = _context.WatchSignals(DrainTimeout, Reload);
        using var file = _context.WatchFile(Reload);
        using var token = _options.TokenFile is { } path ? new FileWatcher(path, () => _context.Reload(Reload), _context.Time) : null;
        using var grpc = _options.Grpc is { } listen ? new GrpcForwarder(listen, _pool, _trust, _remote.Admits, _context.Time) : null;
        await using var http = new AgentEndpoint(_options.Http, CreateFrontend().HandleAsync, _context.Logging) { MaxConnections = 16_384 };
        await http.StartAsync(new InheritableListener());
        _context.Ports.Add("agent", http.Port);
        if (grpc is not null)
            _context.Ports.Add("grpc", grpc.Port);
        _context.Ports.Write();

        List<Task> loops = ceiling is null ? [] : [ceiling.RunAsync(_context.Time, _stop.Token)];
        var joining = JoinAsync(loops, http.Port, grpc, ready);
        await Task.WhenAny(joining, _context.WhenDrainingAsync());

        // A removal that was acknowledged early would otherwise stay in the catalog for as long as the agent is down.
        if (_process is not null)
            await _sync.FlushAsync();
        await _stop.CancelAsync();
        await joining.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Task.WhenAll(loops).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (joining.IsFaulted)
            await joining;
        if (_leaves && _sync.Problem is null)
            await ((Task)_sync.LeaveAsync(_context.Drain.Forced)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (_servers.IsOnline && _login is not null)
            await _login.LogoutAsync(_context.Drain.Forced);
        _cacheFile.Save();
        _local.Flush();

        // Relayed blocking queries are not waited for.
        using var grace = new CancellationTokenSource(TimeSpan.FromSeconds(1), _context.Time);
        await http.StopAsync(grace.Token);
        return ExitCode.Ok;
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await (_dns?.DisposeAsync() ?? default);
        await _node.DisposeAsync();
        _offline?.Dispose();
        _api.Dispose();
        _pool.Dispose();
    }

    /// <summary>Ends only when the agent stops, or with a fault of one of its loops.</summary>
    private async Task JoinAsync(List<Task> loops, int httpPort, GrpcForwarder? grpc, ReadinessCondition ready)
    {
        var (stop, time) = (_stop.Token, _context.Time);
        var address = await _node.StartAsync(httpPort, _log, stop);
        address.Changed += _pool.AbortAll;
        loops.Add(new NodeAddressWatch(_local, address, time, _log).RunAsync(stop));
        loops.AddRange(SyncAsync(stop), RootsWatch.RunAsync(_cache, _trust, stop), _cacheFile.RunAsync(_options.SyncInterval, stop));
        loops.AddRange(new[] { grpc?.RunAsync(stop), _login?.RunAsync(stop) }.OfType<Task>());
        loops.AddRange(_local.FlushPeriodicallyAsync(time, stop), _trust.RetrySavesAsync(stop));
        while (_tokens.ClusterChanged is var changed && (_tokens.Cluster is null || !_remote.AllowStart()))
        {
            ready.NotMet(_sync.Problem ?? "reading the cluster's settings");
            await Signal.WaitAsync([changed], TimeSpan.FromSeconds(1), time, stop);
        }

        var datacenter = _tokens.Cluster!.Datacenter;
        if (_options.Datacenter is { } expected && expected != datacenter)
        {
            _leaves = true;
            await _sync.FlushAsync();
            throw new StartupException(
                ExitCode.Usage, $"the servers are in datacenter {datacenter}, but the configuration says {expected}");
        }

        _node.SetDatacenter(datacenter);
        _tokens.Prefetch(_ownTokens.Default);
        _cacheFile.Save();
        if (_options.Dns is { } dns)
        {
            _dns = new AgentDns(_servers, _tokens, _options).Start(_context, dns, _local, datacenter);
            _context.Ports.Add("dns", _dns.EndPoint.Port);
            _context.Ports.Write();
        }

        var grpcPort = grpc?.Port ?? _options.Servers.Where(server => server.IsLoopback).Select(server => server.Port).FirstOrDefault(-1);
        _process = new AgentProcess(httpPort, grpcPort, _dns?.EndPoint, () => _context.Reload(Reload), Leave);
        var external = new ExternalServices(_local, _sync, () => _node.RegistrationToken, _metrics, time, _log);
        loops.AddRange(external.Start(_options.Discover, stop));
        if (_queue is not null)
            loops.Add(new QueueDrainer(_queue, _servers, _cache, _metrics, time, _log).RunAsync(stop));
        if (_options.Mqtt is { } mqtt)
        {
            // Messages are applied one at a time, so a wait for the catalog would cost each a round trip on the site's link.
            var devices = new DeviceRegistry(http =>
            {
                _ownTokens.LendDefault(http, TokenLending.Basic);
                return ServeLocalAsync(http, Acknowledgment.Disk);
            });
            loops.Add(new MqttBridge(mqtt, _options.Node, devices, _metrics, time, _log).RunAsync(stop));
        }

        // An agent is ready without servers, but not while they refuse its node.
        while (!loops.Exists(loop => loop.IsCompleted))
        {
            _metrics.Online.With().Set(_servers.IsOnline ? 1 : 0);
            if (_sync.Problem is { } problem && !_servers.IsUnreachable && (_servers.IsOnline || !ready.IsMet))
                ready.NotMet(problem);
            else
                ready.Met();
            await Signal.WaitAsync(loops, TimeSpan.FromSeconds(ready.IsMet ? 1 : 0.05), time, stop);
        }

        await await Task.WhenAny(loops);
    }

    /// <summary>The first heartbeat revives the node, so it must not carry the saved status of an app that has died since.</summary>
    private async Task SyncAsync(CancellationToken stop)
    {
        await _node.ResumeChecksAsync().WaitAsync(stop);
        await _sync.RunAsync(stop);
    }

    private AgentFrontend CreateFrontend()
    {
        IOfflineSource[] sources = [new OfflineDiscovery(_local, _api, _tokens), .. new[] { _offline }.OfType<IOfflineSource>()];
        var reads = new CachedReads(_cache, _tokens, _servers, sources, _metrics, _context.Time)
        {
            PrefersOffline = request => _offline?.Intercepts(request, isWrite: false) == true,
        };
        var relay = new AgentRelay(_pool, new ResumableReads(_pool, () => _servers.Lease, _context.Time), TokenLending.None, _log)
        {
            HoldsToken = () => _ownTokens.Default is not null,
            NodeHeaders = [(ApiContext.AgentHeader, _options.Node)],
        };
        RequestDelegate local = http => ServeLocalAsync(http, _options.Acknowledgment);
        var router = new AgentRouter(_context, _ownTokens, _options.Lending, _remote, local, reads, _cache, _offline, relay);
        var browsers = new BrowserGuard(_options.AllowedHosts);
        return new AgentFrontend(_pool, IsConnected, browsers, router.HandleAsync) { OffersAllRoutes = true };

        bool IsConnected() => _sync.Problem is null && _servers.IsOnline;
    }

    /// <summary>The routes that the agent serves itself, once it has joined a cluster.</summary>
    internal IEndpoints[] Endpoints(LocalScope scope) =>
    [
        .. _node.Endpoints(scope),
        new SelfEndpoints(_local, _tokens.Cluster!, _process!, _context.Time),
        new TelemetryEndpoints(_context.Metrics, _context.Logging, _options.Node, _context.Time, _context.Drain.Draining),
        .. _queue is null ? Array.Empty<IEndpoints>() : [new EdgeEndpoints(_queue, _servers, _options.Node)],
    ];

    private Task ServeLocalAsync(HttpContext http, Acknowledgment acknowledgment)
    {
        if (_process is null)
            return PlainResponse.WriteAsync(http, 503, $"The agent has not joined a cluster yet: {_sync.Problem}");
        var token = ClientRequest.Of(http).Token ?? "";
        return _api.Handler(_api.StateOf(_local.Store, ApplyAsync), Endpoints)(http);

        async Task<ApplyResult> ApplyAsync(Command command)
        {
            var result = _local.ApplyWithoutSync(command, _ => token);
            if (result.Success && command is Register { Services.IsEmpty: false })
                _metrics.Registrations.With(_tokens.Cluster!.Datacenter).Inc();
            if (acknowledgment == Acknowledgment.Agent)
            {
                // Sending it to the servers would compete with the response for the CPU.
                http.Response.OnCompleted(() =>
                {
                    _local.Announce();
                    return Task.CompletedTask;
                });
                return result;
            }

            // In this order, the wait for the disk overlaps the one for the servers.
            _local.Announce();
            _local.Sync(command);
            if (acknowledgment == Acknowledgment.Catalog)
                await _sync.FlushAsync();
            return result;
        }
    }

    private void Leave()
    {
        _leaves = true;
        _ = _context.Drain.StartAsync(DrainTimeout);
    }

    private void OnToken(string name, string secret)
    {
        if (name == "agent")
            _pool.UseToken(secret.Length > 0 ? secret : null);
    }

    private void Reload(OptionValues values)
    {
        var next = _read(values);
        foreach (var warning in next.Warnings)
            _log.LogWarning("{Warning}", warning);
        if (next is { Token: { } token, Login: null })
            _pool.UseToken(token);
        if (next.DefaultToken is not null || _options.DefaultToken is not null)
            _ownTokens.TrySet("default", next.DefaultToken ?? "");
        if (next.ServerRoots is { } roots)
            _trust.Reload(roots);
        if (_local.Node is not null)
            _node.Reload(next);
        if (values.DifferingFrom(_context.Values).Except(Reloadable).Order().ToList() is { Count: > 0 } late)
            _log.LogWarning("Changed options that require a restart: {Options}", string.Join(", ", late.Select(name => $"--{name}")));
    }
}
