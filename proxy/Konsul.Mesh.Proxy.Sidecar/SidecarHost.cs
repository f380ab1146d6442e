using System.Net;
using Konsul.Mesh.Hosting;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Identity;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Versioning;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy.Control;
using Konsul.Mesh.Proxy.Core;
using Konsul.Mesh.Proxy.Sidecar.Gateways;
using Konsul.Mesh.Proxy.Sidecar.Options;
using Konsul.Mesh.Proxy.Sidecar.Registration;
using Konsul.Mesh.Proxy.Sidecar.Reporting;
using Konsul.Mesh.Proxy.Sidecar.Restart;
using Konsul.Mesh.Proxy.Xds.Serving;
using Konsul.Mesh.Wire.Caching;
using Konsul.Mesh.Wire.Mapping;
using Konsul.Mesh.Wire.Streaming;
using Konsul.Mesh.Wire.V1;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Sidecar;

/// <summary>
/// Composes and runs a sidecar. Startup order: admin and agent endpoints, cached state, server connection, registration, identity,
/// discovery stream. The sidecar stays live but not ready until each step succeeds; waiting for one never ends the process.
/// </summary>
internal sealed partial class SidecarHost : IAsyncDisposable
{
    /// <summary>The delay between deregistration and closing the listeners, for slow peers. Most need only milliseconds.</summary>
    private static readonly TimeSpan LameDuck = TimeSpan.FromMilliseconds(500);

    /// <summary>The end of the drain timeout that is reserved for the last report and the logout.</summary>
    private static readonly TimeSpan LogoutMargin = TimeSpan.FromSeconds(3);

    /// <summary>Keeps the backoff under 2 s while the proxy waits for its first server.</summary>
    private const int MaxStartupDoublings = 5;

    private readonly ProgramContext _context;
    private readonly SidecarOptions _options;
    private readonly ILogger _log;
    private readonly ServerTrust _trust;
    private readonly ServerPool _servers;
    private readonly ServerApi _api;
    private readonly AclLogin? _login;
    private readonly LocalEndpoints _endpoints;
    private readonly CancellationTokenSource _stop = new();
    private readonly TaskCompletionSource _registered = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly SidecarState _state;
    private readonly HotRestart _hotRestart;
    private readonly OptionReload _reload;
    private ExternalServiceIdentities? _outside;

    public SidecarHost(ProgramContext context, SidecarOptions options)
    {
        (_context, _options) = (context, options);
        _log = context.Logging.Factory.CreateLogger(LogCategories.Sidecar);
        if (options.CacheDirectory is { } cache)
        {
            CacheDirectory.Protect(cache, _log);
        }

        _trust = new ServerTrust(options.ServerRoots, options.CacheDirectory, context.Time, _log);
        _servers = new ServerPool(options.Servers, _trust, options.Token, context.Time, _log)
        {
            Node = options.RegistrationNode,
            SocketPath = options.ServerSocket,
        };
        _api = new ServerApi(_servers, options.Namespace, context.Time);
        _login = options.Login is { } login ? new AclLogin(login, _servers, _api, context.Time, SystemRandom.Instance, _log) : null;
        _state = new SidecarState(context, _trust, _login);
        _servers.TokenChanged += _state.RetryNow;
        _hotRestart = new HotRestart(options.HotRestart, options.HealthAddress is not null, context.Time, _log);
        _reload = new OptionReload(context, _servers, _trust, _state, _log);
        _endpoints = new LocalEndpoints(context, options, _servers, _state, _log);
    }

    /// <summary>Runs until a signal or POST /drain, and returns the exit code.</summary>
    public async Task<int> RunAsync()
    {
        using var working = _context.Drain.Watch();
        using var signals = _context.WatchSignals(_options.DrainTimeout, _reload.Apply);
        using var file = _context.WatchFile(_reload.Apply);
        using var token = Watch(_options.TokenFile);
        using var roots = Watch(_options.ServerRootsFile);
        await _hotRestart.StartAsync(_stop.Token);
        using var secrets = CreateSecretDelivery();
        if (!_hotRestart.HasParent)
        {
            await OpenEndpointsAsync();
        }

        _context.Ports.Add("admin", _hotRestart.AdminPort.Port);
        _context.Ports.Add("agent", _hotRestart.AgentPort.Port);
        if (_hotRestart.HealthPort.Port > 0)
        {
            _context.Ports.Add("health", _hotRestart.HealthPort.Port);
        }

        var node = new ProxyNode
        {
            Node = _options.RegistrationNode ?? _options.Node,
            Host = Names.OfHost(Environment.MachineName),
            Version = typeof(SidecarHost).Assembly.GetName().Version?.ToString(3) ?? "",
            Features = { ProxyFeatures.Current },
        };
        var identity = CreateIdentity(node);
        var workload = _workload = new WorkloadState(identity);
        if (!_hotRestart.HasParent)
            await OpenWorkloadApiAsync(takesOver: false);
        if (_options.Workload is { Directory: { } directory } && !OperatingSystem.IsWindows())
            await RunXdsAsync(directory, node, identity, workload);
        else
            await RunProxyAsync(node, identity, workload);
        return ExitCode.Ok;
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _endpoints.DisposeAsync();
        await (_workloadApi?.DisposeAsync() ?? default);
        _hotRestart.Dispose();
        _state.Dispose();
        _servers.Dispose();
        _stop.Dispose();
    }

    /// <summary>Runs until the drain has ended.</summary>
    private async Task ServeAsync(ProxyNode node, IdentityClient identity, DataPlane plane)
    {
        _state.Watch(identity);
        var log = _context.Logging.Factory.CreateLogger(LogCategories.TrafficReporter);
        await using var reporter = new TrafficReporter(
            _options.Engine.ReportTraffic ? plane.Reports : null, node, _servers.Keepalive,
            () => ReportTarget.Of(_servers, _state.Discovery), _context.Time, log);
        var joining = JoinAsync(node, identity, plane, reporter);
        if (await Task.WhenAny(joining, _context.WhenDrainingAsync()) == joining)
        {
            await joining;
        }

        await ShutDownAsync(plane.Engine, reporter);
        await joining.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Joins the mesh and runs the background loops until stopped.</summary>
    private async Task JoinAsync(ProxyNode node, IdentityClient identity, DataPlane plane, TrafficReporter reporter)
    {
        var registration = await PrepareRegistrationAsync(node, plane.Inbound, plane.HasServer);
        var renewing = RenewAsync(identity);
        var discovery = _api.Discovery = CreateDiscovery(node, identity, plane);
        plane.UseLoader(discovery.Services);
        _state.Watch(discovery);
        discovery.ConnectionChanged += reporter.OnTargetChanged;
        if (!_hotRestart.HasParent && await discovery.RestoreAsync())
        {
            _log.LogInformation("Serving the cached configuration from {Directory} until a server responds.", _options.CacheDirectory);
        }

        await WaitForServerAsync();
        var monitor = new ServerMonitor(_servers, discovery, _state.RetryNow, _context.Time);
        List<Task> loops = [renewing, RunDiscoveryAsync(identity, discovery), monitor.RunAsync(_stop.Token)];
        loops.AddRange(RegisterAsync(node, registration), _trust.RetrySavesAsync(_stop.Token));
        loops.Add(new StreamRebalancer(_servers, discovery, node, _context.Time).RunAsync(_stop.Token));
        if (_login is not null)
        {
            loops.Add(_login.RunAsync(_stop.Token));
        }

        if (_secrets is not null && !OperatingSystem.IsWindows())
        {
            loops.Add(DeliverSecretsAsync(_secrets, identity, discovery));
        }

        if (_options.HotRestart is not null)
        {
            loops.Add(RunHotRestartAsync(plane.Engine!));
        }

        // A loop ends before shutdown only with a fault, which must be propagated.
        var first = await Task.WhenAny(loops);
        if (!_stop.IsCancellationRequested)
        {
            await first;
        }

        await Task.WhenAll(loops);
    }

    private Task OpenEndpointsAsync() => _endpoints.StartAsync(_hotRestart, _stop.Token);

    private Task LoggedInAsync() => _login?.LoggedIn.WaitAsync(_stop.Token) ?? Task.CompletedTask;

    private FileWatcher? Watch(string? path) =>
        path is null ? null : new FileWatcher(path, () => _context.Reload(_reload.Apply), _context.Time);

    private async Task RunHotRestartAsync(ProxyEngine engine)
    {
        await _state.Serving.WaitAsync(_stop.Token);
        await _hotRestart.RunAsync(engine, () => Task.WhenAll(OpenEndpointsAsync(), OpenWorkloadApiAsync(takesOver: true)), _stop.Token);
        _log.LogInformation("Hot restart: the new process has taken over; draining for up to {Timeout}.", _options.DrainTimeout);
        _ = _context.Drain.StartAsync(_options.DrainTimeout);
    }

    private async Task RenewAsync(IdentityClient identity)
    {
        // With a cache there may be a certificate already; without one, every attempt before the registration would only fail.
        if (_options.CacheDirectory is null)
        {
            await _registered.Task.WaitAsync(_stop.Token);
        }

        await identity.RunAsync(_stop.Token);
    }

    private async Task RunDiscoveryAsync(IdentityClient identity, DiscoveryClient discovery)
    {
        await identity.WaitAsync(_stop.Token);
        await LoggedInAsync();
        _servers.UseIdentity(identity);
        _identified.TrySetResult();
        while (!_stop.IsCancellationRequested)
        {
            // A stream ends with the token that opened it, so a new token resumes it at once. The configuration stays in force.
            using var stream = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token);
            var replaced = _servers.Credential.Replaced;
            var running = discovery.RunAsync(stream.Token);
            await Task.WhenAny(running, replaced);
            await stream.CancelAsync();
            await running;
        }
    }

    private async Task<SelfRegistration?> PrepareRegistrationAsync(ProxyNode node, IPEndPoint? inbound, Func<bool>? hasServer)
    {
        if (_options.Service is not { } service)
        {
            node.ProxyId = RegistrationBody.SidecarId(_options.SidecarFor!);
            return null;
        }

        var address = service.Address ?? await FindAddressAsync(inbound);
        var id = ServiceIds.Of(_options, address);
        node.ProxyId = ServiceIds.ProxyId(service, id);

        // Until this process serves, the one before it takes the traffic. A proxyless app serves without it.
        var isServedByAnother = _hotRestart.HasParent || hasServer is not null;
        _state.Registration = new SelfRegistration(
            service, id, address, inbound?.Port ?? service.Gateway?.Listen.Port ?? 0, _api, _context.Time, _log)
        {
            Unavailability = () => isServedByAnother && !_state.Serving.IsCompleted ? null : _state.Unavailability,
            OnRegistered = name =>
            {
                node.Node = name ?? node.Node;
                _state.RetryNow();
            },
        };
        if (hasServer is not null)
        {
            _state.Registration.Probe = new ProxylessProbe(service, address, hasServer, new(() => _workload!.Identity)).CheckAsync;
        }

        return _state.Registration;
    }

    private async Task<string> FindAddressAsync(IPEndPoint? inbound)
    {
        if (inbound is not null && !DualStack.IsWildcard(inbound.Address))
        {
            return inbound.Address.ToString();
        }

        for (var failures = 1; ; failures++)
        {
            if (await LocalAddress.TowardsAsync(_options.Servers, _stop.Token) is { } address)
            {
                return address.ToString();
            }

            _log.LogWarning("Cannot determine the local address: no server address is resolvable and routable.");
            await Task.Delay(BackoffPolicy.Delay(Math.Min(failures, MaxStartupDoublings), SystemRandom.Instance), _context.Time, _stop.Token);
        }
    }

    private async Task WaitForServerAsync()
    {
        for (var failures = 1; await _servers.EnsureTrustAsync(_stop.Token) is { } reason; failures++)
        {
            _log.Log(BackoffPolicy.LevelOf(failures), "Waiting for a server: {Reason}", reason);
            await Task.Delay(BackoffPolicy.Delay(Math.Min(failures, MaxStartupDoublings), SystemRandom.Instance), _context.Time, _stop.Token);
        }
    }

    private async Task RegisterAsync(ProxyNode node, SelfRegistration? registration)
    {
        await LoggedInAsync();
        if (_options.IsPod)
        {
            await new PodRegistration(_api, _context.Time, _log).WaitAsync(node.Node, node.ProxyId, _stop.Token);
        }

        var running = registration?.RunAsync(_stop.Token) ?? Task.Delay(Timeout.InfiniteTimeSpan, _context.Time, _stop.Token);
        await Task.WhenAny(registration?.Registered ?? Task.CompletedTask, running);
        _registered.TrySetResult();
        _state.RetryNow();
        await running;
    }

    /// <param name="outside">A terminating gateway's linked service; empty for the proxy's own identity.</param>
    private IdentityClient CreateIdentity(ProxyNode node, string outside = "") => new(
        new GatedSigner(_servers, _registered.Task, node, outside),
        new IdentityOptions
        {
            CacheDirectory = _options.CacheDirectory,
            CacheOwner = (_options.SidecarFor ?? _options.Service!.QualifiedId ?? _options.Service.Name)
                + (outside.Length > 0 ? $"/{outside}" : ""),
        },
        _context.Time,
        SystemRandom.Instance,
        _context.Logging.Factory.CreateLogger<IdentityClient>());

    private DiscoveryClient CreateDiscovery(ProxyNode node, IdentityClient identity, DataPlane plane) => new(
        new DiscoveryClientOptions
        {
            Node = node,
            Servers = _servers.Addresses,
            Dial = _servers.Dial,
            Headers = () => _servers.Headers,
            Cache = _options.CacheDirectory is { } directory
                ? new SnapshotCache(directory, new ProxyNode { ProxyId = node.ProxyId, Node = _options.Node })
                : null,
            UsesDirectory = true,
            Refused = type => _context.Mesh.Snapshot.RejectedOf(ResourceKinds.Label(type)).Inc(),
            SettingErrors = () => [.. plane.Errors(), .. _reload.Errors, .. SecretErrors, .. _outside?.Errors ?? []],
            Apply = async snapshot =>
            {
                var refusal = await plane.Apply(snapshot);
                if (refusal is null && !_stop.IsCancellationRequested)
                {
                    identity.UpdateBundle(snapshot.TrustBundle);
                    _trust.Pin(snapshot.TrustBundle);
                    _state.Applied(snapshot, plane.Engine);
                }

                return refusal;
            },
            Time = _context.Time,
        },
        _context.Logging.Factory.CreateLogger<DiscoveryClient>());

    private async Task ShutDownAsync(ProxyEngine? engine, TrafficReporter reporter)
    {
        var started = _context.Time.GetTimestamp();
        await _stop.CancelAsync();
        if (_state.Registration is { } registration && _hotRestart.OwnsInstance)
        {
            await registration.DeregisterAsync(_context.Drain.Forced).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            var pause = _options.DrainTimeout / 4 < LameDuck ? _options.DrainTimeout / 4 : LameDuck;
            await Task.Delay(pause, _context.Time, _context.Drain.Forced).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        var login = _hotRestart.IsReplaced ? null : _login;
        var draining = engine?.DrainAsync(TimeLeft(TimeSpan.Zero), _context.Drain.Forced) ?? Task.CompletedTask;

        // The last report follows the drain but needs the token, and the logout must not miss the deadline.
        await draining.WaitAsync(login is null ? Timeout.InfiniteTimeSpan : TimeLeft(LogoutMargin), _context.Time)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await reporter.DisposeAsync();
        await (login?.LogoutAsync(_context.Drain.Forced) ?? Task.CompletedTask);
        await draining.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _log.LogInformation("Drained.");

        TimeSpan TimeLeft(TimeSpan margin) =>
            TimeSpan.FromTicks(Math.Max(0, (_options.DrainTimeout - margin - _context.Time.GetElapsedTime(started)).Ticks));
    }
}
