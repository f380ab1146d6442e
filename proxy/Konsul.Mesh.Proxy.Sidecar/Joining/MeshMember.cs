using Konsul.Mesh.Identity;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Model.Versioning;
using Konsul.Mesh.Proxy.Control;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.Proxy.Sidecar.Gateways;
using Konsul.Mesh.Proxy.Sidecar.Options;
using Konsul.Mesh.Proxy.Sidecar.Reporting;
using Konsul.Mesh.Telemetry.Conditions;
using Konsul.Mesh.Wire.Caching;
using Konsul.Mesh.Wire.Mapping;
using Konsul.Mesh.Wire.Streaming;
using Konsul.Mesh.Wire.V1;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Sidecar.Joining;

/// <summary>
/// One workload's membership of the mesh. It joins in this order: cached state, server connection, login, registration, identity and
/// discovery stream. It is live but not ready until each step succeeds, and waits for each without a limit. It leaves by deregistering,
/// draining, sending its last report and logging out.
/// </summary>
/// <remarks>It changes nothing about its process. Signals, hot restart and the admin ports are the business of its host.</remarks>
internal sealed class MeshMember : IDisposable
{
    /// <summary>The delay between deregistration and closing the listeners, for slow peers. Most need only milliseconds.</summary>
    private static readonly TimeSpan LameDuck = TimeSpan.FromMilliseconds(500);

    /// <summary>The end of the drain timeout that is reserved for the last report and the logout.</summary>
    private static readonly TimeSpan LogoutMargin = TimeSpan.FromSeconds(3);

    private readonly CancellationTokenSource _stop = new();
    private readonly TaskCompletionSource _identified = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ProxyNode _node;
    private readonly CatalogPresence _presence;
    private readonly TimeProvider _time;
    private readonly ILogger _log;

    public MeshMember(SidecarOptions options, MemberContext context)
    {
        Options = options;
        Context = context;
        Stopping = _stop.Token;
        _time = context.Time;
        _log = context.Loggers.CreateLogger(LogCategories.Sidecar);
        if (options.CacheDirectory is { } cache)
        {
            CacheDirectory.Protect(cache, options.Spelling, _log);
        }

        Servers = new ServerConnection(options, _time, _log);
        State = new SidecarState(context, Servers.Trust, Servers.Login);
        Servers.Pool.TokenChanged += State.RetryNow;
        _node = new ProxyNode
        {
            Node = options.RegistrationNode ?? options.Node,
            Host = Names.OfHost(Environment.MachineName),
            Version = typeof(MeshMember).Assembly.GetName().Version?.ToString(3) ?? "",
            Features = { ProxyFeatures.Current },
        };
        _presence = new CatalogPresence(options, _node, Servers, State, _time, _log);
        Identity = CreateIdentity(linkedService: "");
        LinkedIdentities = new ExternalServiceIdentities(CreateIdentity, Stopping);
    }

    public SidecarOptions Options { get; }

    public MemberContext Context { get; }

    public ServerConnection Servers { get; }

    public SidecarState State { get; }

    public IdentityClient Identity { get; }

    /// <summary>The certificates of a terminating gateway's linked services.</summary>
    public ExternalServiceIdentities LinkedIdentities { get; }

    /// <summary>Completes when requests to the servers carry the member's certificate and token.</summary>
    public Task Identified => _identified.Task;

    /// <summary>Canceled when the member begins to leave. It ends the background loops.</summary>
    public CancellationToken Stopping { get; }

    /// <summary>Joins the mesh, and completes when the member has left it. Call it once.</summary>
    /// <param name="leave">Begins to leave, which takes at most the drain timeout.</param>
    /// <param name="forced">Cuts that short.</param>
    public async Task RunAsync(IDataPlane plane, MemberHooks hooks, CancellationToken leave, CancellationToken forced)
    {
        _node.AdminAddress = hooks.AdminAddress?.ToString() ?? "";
        _node.MetricsAddress = hooks.MetricsAddress?.ToString() ?? "";
        State.Watch(Identity);
        await using var reporter = new TrafficReporter(
            Options.Engine.ReportTraffic ? plane.Reports : null, _node, Servers.Pool.Keepalive,
            () => ReportTarget.Of(Servers.Pool, State.Discovery), _time, Context.Loggers.CreateLogger(LogCategories.TrafficReporter))
        {
            Conditions = Context.Conditions,
        };

        var leaving = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var registration = leave.Register(() => leaving.TrySetResult());
        var joining = JoinAsync(plane, hooks, reporter);
        if (await Task.WhenAny(joining, leaving.Task) == joining)
        {
            await joining;
        }

        await LeaveAsync(plane, hooks, reporter, forced);
        await joining.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Ends the background loops without leaving, as after a fault.</summary>
    public Task StopAsync() => _stop.CancelAsync();

    /// <summary>Follows <see cref="StopAsync"/>.</summary>
    public void Dispose()
    {
        State.Dispose();
        Servers.Dispose();
        _stop.Dispose();
    }

    /// <summary>Runs the background loops until they are stopped. Each waits by itself for the steps before it.</summary>
    private async Task JoinAsync(IDataPlane plane, MemberHooks hooks, TrafficReporter reporter)
    {
        await _presence.PrepareAsync(plane, hooks, Stopping);
        var renewing = RenewAsync();
        var discovery = CreateDiscovery(plane, hooks);
        Servers.Api.Discovery = discovery;
        plane.UseLoader(discovery.Services);
        State.Watch(discovery);
        discovery.ConnectionChanged += reporter.OnTargetChanged;
        discovery.ConnectionChanged += () => PinRootsIfConnected(discovery.Snapshot);
        if (!hooks.HasPredecessor && await discovery.RestoreAsync())
        {
            _log.LogInformation("Serving the cached configuration from {Directory} until a server responds.", Options.CacheDirectory);
        }

        await Servers.WaitForServerAsync(Stopping);
        List<Task> loops =
        [
            renewing,
            RunDiscoveryAsync(discovery),
            new ServerMonitor(Servers.Pool, discovery, State.RetryNow, _time).RunAsync(Stopping),
            _presence.RunAsync(Stopping),
            Servers.Trust.RetrySavesAsync(Stopping),
            new StreamRebalancer(Servers.Pool, discovery, _node, Servers.Pool.TransportTime).RunAsync(Stopping),
        ];
        if (Servers.Login is { } login)
        {
            loops.Add(login.RunAsync(Stopping));
        }

        loops.AddRange(hooks.StartLoops(discovery));

        // A loop ends before shutdown only with a fault, which must be propagated.
        var first = await Task.WhenAny(loops);
        if (!_stop.IsCancellationRequested)
        {
            await first;
        }

        await Task.WhenAll(loops);
    }

    private async Task RenewAsync()
    {
        // With a cache there may be a certificate already; without one, every attempt before the registration would only fail.
        if (Options.CacheDirectory is null)
        {
            await _presence.Registered.WaitAsync(Stopping);
        }

        await Identity.RunAsync(Stopping);
    }

    private async Task RunDiscoveryAsync(DiscoveryClient discovery)
    {
        await Identity.WaitAsync(Stopping);
        await Servers.WaitForLoginAsync(Stopping);
        Servers.Pool.UseIdentity(Identity);
        _identified.TrySetResult();
        while (!_stop.IsCancellationRequested)
        {
            // A stream ends with the token that opened it, so a new token resumes it at once. The configuration stays in force.
            using var stream = CancellationTokenSource.CreateLinkedTokenSource(Stopping);
            var replaced = Servers.Pool.Credential.Replaced;
            var running = discovery.RunAsync(stream.Token);
            await Task.WhenAny(running, replaced);
            await stream.CancelAsync();
            await running;
        }
    }

    /// <param name="linkedService">A terminating gateway's linked service; empty for the member's own identity.</param>
    private IdentityClient CreateIdentity(string linkedService)
    {
        var own = Options.SidecarFor ?? Options.Service!.QualifiedId ?? Options.Service.Name;
        var cache = new IdentityOptions
        {
            CacheDirectory = Options.CacheDirectory,
            CacheOwner = linkedService.Length > 0 ? $"{own}/{linkedService}" : own,
        };
        var signer = new GatedSigner(Servers.Pool, _presence.Registered, _node, linkedService);
        return new IdentityClient(signer, cache, _time, SystemRandom.Instance, Context.Loggers.CreateLogger<IdentityClient>());
    }

    private DiscoveryClient CreateDiscovery(IDataPlane plane, MemberHooks hooks) => new(
        new DiscoveryClientOptions
        {
            Node = _node,
            Servers = Servers.Pool.Addresses,
            Dial = Servers.Pool.Dial,
            Headers = () => Servers.Pool.Headers,
            Cache = Options.CacheDirectory is { } directory
                ? new SnapshotCache(directory, new ProxyNode { ProxyId = _node.ProxyId, Node = Options.Node })
                : null,
            CacheWritten = new Condition(_log, "cache", ServerTrust.CacheFix).Update,
            UsesDirectory = true,
            Budget = ConfigurationMemory.BudgetOf(Options.Limits.Buffers),
            Refused = type => Context.Metrics.Snapshot.RejectedOf(ResourceKinds.Label(type)).Inc(),
            SettingErrors = () =>
            [
                .. plane.FindSettingErrors(), .. hooks.FindSettingErrors(), .. LinkedIdentities.Errors,
                .. State.Discovery.Configuration.UnloadableServices,
            ],
            Apply = async snapshot => await ApplyAsync(snapshot, plane, hooks),
            Time = _time,
        },
        Context.Loggers.CreateLogger<DiscoveryClient>());

    /// <returns>The reason for a NACK, or null.</returns>
    private async Task<string?> ApplyAsync(ProxySnapshot snapshot, IDataPlane plane, MemberHooks hooks)
    {
        var refusal = await plane.ApplyAsync(snapshot);
        if (refusal is null && !_stop.IsCancellationRequested)
        {
            Identity.UpdateBundle(snapshot.TrustBundle);
            PinRootsIfConnected(snapshot);
            hooks.OnApplied(snapshot);
            State.Applied(snapshot, CheckTlsVersions(snapshot));
        }

        return refusal;
    }

    /// <summary>Until a server has accepted the stream, the roots are those of the cache, and must not replace a newer --ca-cert.</summary>
    private void PinRootsIfConnected(ProxySnapshot snapshot)
    {
        if (State.Discovery.Connected && snapshot.Version > 0)
        {
            Servers.Trust.Pin(snapshot.TrustBundle);
        }
    }

    /// <summary>This is no reason for a NACK, which would keep the previous trust bundle and its permission for TLS 1.2 in force.</summary>
    /// <returns>Why the member cannot carry traffic, or null.</returns>
    private string? CheckTlsVersions(ProxySnapshot snapshot)
    {
        // A proxyless app makes its own handshakes.
        var obstacle = Options.Workload?.Directory is null ? MeshTlsVersions.FindObstacle(snapshot.TrustBundle) : null;
        if (obstacle is not null && State.Obstacle is null)
        {
            _log.LogError("Cannot carry traffic: {Reason}.", obstacle);
        }

        return obstacle;
    }

    private async Task LeaveAsync(IDataPlane plane, MemberHooks hooks, TrafficReporter reporter, CancellationToken forced)
    {
        var started = _time.GetTimestamp();
        await _stop.CancelAsync();
        if (State.Registration is { } registration && hooks.OwnsInstance())
        {
            await registration.DeregisterAsync(forced).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            var pause = Options.DrainTimeout / 4 < LameDuck ? Options.DrainTimeout / 4 : LameDuck;
            await Task.Delay(pause, _time, forced).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await hooks.BeforeDrain();
        var login = hooks.IsReplaced() ? null : Servers.Login;
        var draining = plane.DrainAsync(TimeLeft(TimeSpan.Zero), forced);

        // The last report follows the drain but needs the token, and the logout must not miss the deadline.
        var beforeLogout = login is null ? Timeout.InfiniteTimeSpan : TimeLeft(LogoutMargin);
        await draining.WaitAsync(beforeLogout, _time, CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await reporter.DisposeAsync();
        await (login?.LogoutAsync(forced) ?? Task.CompletedTask);
        await draining.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _log.LogInformation("Drained.");

        TimeSpan TimeLeft(TimeSpan margin) =>
            TimeSpan.FromTicks(Math.Max(0, (Options.DrainTimeout - margin - _time.GetElapsedTime(started)).Ticks));
    }
}
