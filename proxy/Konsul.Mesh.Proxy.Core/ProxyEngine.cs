using System.Net;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy.Core.AccessLogs;
using Konsul.Mesh.Proxy.Core.Clusters;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.Proxy.Core.Listeners;
using Konsul.Mesh.Proxy.Core.Management;
using Konsul.Mesh.Proxy.Core.Outbound;
using Konsul.Mesh.Proxy.Core.RateLimiting;
using Konsul.Mesh.Proxy.Core.Traffic;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Transport.Sockets;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Core;

/// <summary>
/// The data plane of one sidecar or gateway. It is driven by snapshots and an identity source, and keeps serving its last configuration
/// without a control plane. Snapshots are applied one at a time; traffic reads the published state without a lock.
/// </summary>
/// <remarks>
/// <see cref="EngineParts"/> lists the features, <see cref="DataPaths"/> leads traffic through them, and <see cref="SnapshotApplier"/>
/// configures them. This class orders their life: start, a sweep every second, drain and disposal. Several engines can share a process
/// with an app, because an engine leaves its process alone unless its options ask otherwise: pinned event loops, tracing and a memory
/// limit, which forces collections.
/// </remarks>
public sealed class ProxyEngine : IAsyncDisposable
{
    private static readonly TimeSpan SweepPeriod = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan DrainPoll = TimeSpan.FromMilliseconds(50);

    private readonly ConfigurationLock _lock = new();
    private readonly TimeProvider _time;
    private readonly EngineParts _parts;
    private readonly DataPaths _paths;
    private readonly ListenerSet _listeners;
    private readonly SnapshotApplier _applier;
    private readonly ITimer[] _sweeps;
    private int _disposed;

    /// <param name="loggers">Request-level events are Debug; nothing is logged per request at Information.</param>
    /// <param name="time">For policies; see <see cref="ProxyEngineOptions.TransportTime"/>. Defaults to the system clock.</param>
    /// <param name="random">For load balancing; defaults to the shared generator.</param>
    /// <param name="outside">For a terminating gateway: the certificates of the services outside the mesh that it stands for.</param>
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
        _time = time ?? TimeProvider.System;
        var log = loggers.CreateLogger<ProxyEngine>();
        var context = new EngineContext(options, metrics, _time, random ?? SystemRandom.Instance, log);

        _parts = new EngineParts(context, identity, loggers);
        _paths = new DataPaths(_parts, outside, loggers);
        _listeners = new ListenerSet(_paths.CreateListener, options.ListenBacklog, log);
        _applier = new SnapshotApplier(_parts, _paths, _listeners);
        Handover = new ListenerHandover(_listeners, _parts.Model, _applier, _lock, log);

        // A full collection or a frozen disk must not hold up the sweep that ends calls.
        _sweeps = [StartSweep(Sweep), StartSweep(SweepMemory), StartSweep(_parts.Gateway.Sweep)];
    }

    /// <summary>The active snapshot; <see cref="ProxySnapshot.Empty"/> before the first.</summary>
    public ProxySnapshot Current => _parts.Model.Snapshot;

    /// <summary>Consulted before a transparent proxy looks up a destination. Set it before the first snapshot.</summary>
    public IServiceLoader? ServiceLoader
    {
        get => _applier.ServiceLoader;
        set => _applier.ServiceLoader = value;
    }

    public ListenerHandover Handover { get; }

    /// <summary>The way in for an app in this process.</summary>
    public InProcessDialer InProcess => _paths.InProcess;

    public RateLimitModule RateLimits => _parts.RateLimits;

    public TapManager Taps => _parts.Reporting.Reporter.Taps;

    /// <summary>Why the last connection to the local app failed; empty once one has succeeded.</summary>
    public string AppError => _paths.App.LastError;

    /// <summary>Null unless a lack of memory delays or fails calls.</summary>
    public MemoryShortage? MemoryShortage => _parts.Memory.Shortage;

    public DateTimeOffset? CertificateExpiry => _parts.Identity.Current?.Identity.NotAfter;

    /// <summary>A gateway's certificate files that failed to reload or have expired.</summary>
    public IReadOnlyList<string> CertificateErrors => _parts.Gateway.Files.Errors();

    /// <summary>The certificates of the ingress TLS ports; empty until the proxy has an identity.</summary>
    public IEnumerable<ServedCertificate> ServedCertificates => _parts.Identity.Current is { } own
        ? _parts.Model.Listeners.SelectMany(l => l.Model.Ingress?.Served(l.Model.Name, own.Identity.Handshake) ?? [])
        : [];

    internal SocketTransport Sockets => _parts.Sockets;

    /// <inheritdoc cref="ClusterModule.HasUnannouncedRenewals"/>
    internal bool HasUnannouncedRenewals => _parts.Clusters.HasUnannouncedRenewals;

    /// <summary>Prepares the HTTP servers; ports are bound by snapshots.</summary>
    public Task StartAsync(CancellationToken cancellation = default)
    {
        cancellation.ThrowIfCancellationRequested();
        _paths.Start();
        return Task.CompletedTask;
    }

    /// <summary>Binds the inbound port before a snapshot names it, so that it can be registered. Clients wait in its backlog.</summary>
    /// <param name="wish">Port 0 asks for a free one.</param>
    /// <exception cref="System.Net.Sockets.SocketException">The address is taken.</exception>
    public IPEndPoint ReserveInbound(IPEndPoint wish) => _listeners.Reserve(wish);

    /// <summary>Applies a snapshot atomically.</summary>
    /// <returns>Null on success, otherwise why it was rejected.</returns>
    public async ValueTask<string?> ApplyAsync(ProxySnapshot snapshot, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(snapshot);

        // Otherwise the proxy would start with its local share of budgets that other proxies have already exhausted.
        await _parts.RateLimits.Started;

        using var held = await _lock.EnterAsync(cancellation);

        // A transparent proxy fetches a service from the servers when the app first calls it. A connection that was accepted before the
        // drain may still wait for that, so its snapshots apply as long as they have the same listeners: Outbound is compared by reference,
        // and its producer keeps the array while it is unchanged.
        var keepsListeners = snapshot.Inbound == Current.Inbound && snapshot.Outbound == Current.Outbound;
        var mayLoadService = snapshot.Inbound?.Capture is not null && keepsListeners;
        return _lock.IsDraining && !mayLoadService ? "This proxy is draining." : _applier.Apply(snapshot);
    }

    /// <summary>Finds the accepted settings that have no effect. Thread-safe.</summary>
    public IEnumerable<SettingError> FindSettingErrors()
    {
        var model = _parts.Model.Current;
        return
        [
            .. _parts.Gateway.FindSettingErrors(model.Snapshot, model.Listeners.Values),
            .. _parts.Tokens.FindSettingErrors(),
            .. SnapshotApplier.FindUnboundPorts(model),
            .. _parts.RateLimits.FindSettingErrors(),
            .. _parts.Reporting.FindSettingErrors(),
            .. _parts.Memory.FindSettingErrors(),
            .. _parts.Tracer?.FindSettingErrors() ?? [],
        ];
    }

    public IReadOnlyList<AvoidedEndpoint> FindAvoidedEndpoints() => _parts.Clusters.FindAvoided();

    /// <summary>Returns the traffic since the previous call.</summary>
    public CollectedTraffic CollectTraffic() => _parts.Reporting.Collect(_paths.Connections);

    /// <summary>Counts the calls that hang, as <see cref="CollectTraffic"/> does, but leaves all counts for its next call.</summary>
    public void CountOverdueCalls() => _parts.Reporting.CountOverdueCalls(_paths.Connections);

    public EngineDescription Describe() => EngineDescriber.Describe(
        _parts.Model.Current, _parts.Identity.Current?.Identity, _parts.Authorization.Intentions.OpenConnections, _lock.IsDraining, _time);

    /// <summary>That part of <see cref="Describe"/> which does not grow with the endpoints.</summary>
    public IReadOnlyList<ListenerDescription> DescribeListeners() => EngineDescriber.Listeners(_parts.Model.Current);

    /// <summary>Describes a cluster that is not in the snapshot, and so has had no traffic.</summary>
    public ClusterDescription DescribeUnloaded(Cluster cluster, IEnumerable<Endpoint> endpoints) =>
        EngineDescriber.Unloaded(cluster, endpoints, Current.Inbound?.Place.Node ?? "");

    /// <summary>Removes the cached responses that match every argument that is not null.</summary>
    /// <param name="host">As clients send it; case and port are ignored.</param>
    /// <param name="path">An exact path, with any query.</param>
    /// <param name="prefix">The start of a path.</param>
    /// <returns>How many were removed; null when the proxy has no cache.</returns>
    public int? PurgeResponseCache(string? host, string? path, string? prefix) => _parts.Gateway.Cache?.Purge(host, path, prefix);

    /// <summary>Makes new calls use new connections. Those in flight stay on theirs.</summary>
    public void Reconnect() => _parts.Clusters.RetireLinks();

    /// <summary>Stops accepting, notifies peers and clients, and waits for in-flight traffic. Aborts the rest at the deadline.</summary>
    public async Task DrainAsync(TimeSpan limit, CancellationToken cancellation = default)
    {
        using var deadline = new Deadline(limit, _time, cancellation);
        await StopAcceptingAsync();
        await _paths.Http.StopAsync(deadline.Token);
        try
        {
            while (_parts.Relays.Count > 0 || _parts.Authorization.Intentions.OpenConnections > 0)
            {
                await Task.Delay(DrainPoll, _time, deadline.Token);
            }
        }
        catch (OperationCanceledException)
        {
            AbortConnections();
        }
    }

    /// <summary>Aborts all traffic; <see cref="DrainAsync"/> lets it finish first. A part is disposed after those that use it.</summary>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _disposed, 1) != 0)
        {
            return;
        }

        // The timers, which would touch the parts below.
        await Task.WhenAll(_sweeps.Select(sweep => sweep.DisposeAsync().AsTask()));
        _parts.Clusters.StopProbing();

        // Traffic: new connections, open ones, and then the upstream connections that they used.
        await StopAcceptingAsync();
        AbortConnections();
        await _paths.Http.DisposeAsync();
        _parts.Clusters.Dispose();

        // The features. A gateway's sessions need the Redis connection of the rate limits.
        _parts.Memory.Dispose();
        _parts.Identity.Dispose();
        _paths.InboundTls.Dispose();
        _parts.Concurrency.Dispose();
        _parts.Tokens.Dispose();
        _parts.Reporting.Dispose();
        _parts.Gateway.Dispose();
        await _parts.RateLimits.CloseAsync();

        // The pools of local connections, and then the event loops that they ran on.
        _paths.Dispose();
        _parts.Authorization.Dispose();
        await _parts.Sockets.DisposeAsync();
        await _paths.YarpServices.DisposeAsync();

        // The tracer is last, so that it exports the spans of the aborted requests.
        _parts.Tracer?.Dispose();
        _lock.Dispose();
    }

    /// <summary>
    /// Lets each feature end the calls that are no longer allowed, and drop the state that has expired. It takes no lock, so a feature's
    /// sweep may run beside traffic, and beside a snapshot being applied. It must not block. Nor may it throw: like any exception in a
    /// timer that would end the process, which is safer than leaving those calls open.
    /// </summary>
    private void Sweep()
    {
        _parts.Authorization.Sweep();
        _parts.Peering.Sweep();
        _parts.Egress.Sweep(Current, _parts.Authorization.Intentions.Connections);
        _parts.RateLimits.Sweep();
        _parts.Concurrency.Sweep();
        _parts.Tokens.Sweep();
        _parts.Clusters.Sweep();
        _parts.Reporting.Sweep(_paths.Connections);
        _paths.ConnectionMemory.Sweep();
    }

    private void SweepMemory()
    {
        _parts.Gateway.YieldMemory();
        _parts.Memory.Sweep(_parts.Model.Listeners, _paths.ConnectionMemory);
    }

    private ITimer StartSweep(Action sweep) => _time.OnSharedTick().CreateTimer(_ => sweep(), null, SweepPeriod, SweepPeriod);

    private async Task StopAcceptingAsync()
    {
        using (await _lock.EnterAsync())
        {
            _lock.IsDraining = true;
            foreach (var listener in _parts.Model.Listeners)
            {
                listener.Stop();
            }

            _paths.InProcess.Stop();
            _listeners.BeginDrain();
        }

        // After this, connections accepted at the last moment are counted as pending.
        await Task.WhenAll(_parts.Model.Listeners.Select(listener => listener.Accepting));
    }

    private void AbortConnections()
    {
        _parts.Relays.AbortAll();
        _parts.Authorization.Intentions.AbortAll();
    }
}
