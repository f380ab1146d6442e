using System.Net;
using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Features.HealthChecks;
using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Api.Features.Workloads;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Discovery;
using Konsul.Mesh.Discovery.Configuration;
using Konsul.Mesh.Discovery.Streams;
using Konsul.Mesh.Dns;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Log;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Raft.Host.Cluster;
using Konsul.Mesh.Server.Authorization;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Features.Acl;
using Konsul.Mesh.Server.Features.Autopilot;
using Konsul.Mesh.Server.Features.Ca;
using Konsul.Mesh.Server.Features.Cluster;
using Konsul.Mesh.Server.Features.EtcdGateway;
using Konsul.Mesh.Server.Features.Federation;
using Konsul.Mesh.Server.Features.HealthChecks;
using Konsul.Mesh.Server.Features.Liveness;
using Konsul.Mesh.Server.Features.Monitoring;
using Konsul.Mesh.Server.Features.Proxies;
using Konsul.Mesh.Server.Features.Queries;
using Konsul.Mesh.Server.Features.Sessions;
using Konsul.Mesh.Server.Features.Snapshots;
using Konsul.Mesh.Server.Http;
using Konsul.Mesh.Server.Http.Protection;
using Konsul.Mesh.Server.Replication;
using Konsul.Mesh.State;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Startup;

/// <summary>
/// Composes and runs one server. Startup order: listeners (which report no leader), the cluster and log, then the server's node, CA and
/// health checks, after which it is ready. Shutdown is in reverse order, so dependencies outlive their users.
/// </summary>
internal sealed partial class KonsulServer : IAsyncDisposable
{
    private readonly Stack<IAsyncDisposable> _parts = new();
    private readonly StateStore _store = new();
    private readonly ServerSettings _settings;
    private readonly ConnectionDrain _clients;
    private readonly AgentTokens _tokens = new();
    private readonly CancellationToken _forced;
    private readonly TaskCompletionSource _entered = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly WorkloadChecks _workloads = new();
    private readonly Heartbeats _heartbeats;
    private IServerPeers? _peers;
    private OrphanCheckRunner? _orphans;
    private ServerListeners? _listeners;
    private HttpsCredentials? _https;
    private IReplicatedLog? _log;
    private ServerLog? _serverLog;
    private Membership? _membership;
    private EtcdApi? _etcd;
    private EtcdListener? _etcdListener;
    private DnsServer? _dns;
    private volatile bool _caughtUp;
    private HealthCheckService? _checks;
    private GracefulLeave? _leave;
    private DeadlineService? _deadlines;

    private KonsulServer(ServerSettings settings, ServerParts parts)
    {
        (_settings, _forced) = (settings, parts.Drain.Forced);
        _heartbeats = new Heartbeats(parts.Time);
        _clients = Own(new ConnectionDrain(parts.Time));
        foreach (var (name, token) in settings.OwnTokens)
            _tokens.TrySet(name, token);
    }

    public int HttpPort => _listeners!.HttpPort;

    /// <summary>0 without an HTTPS listener.</summary>
    public int HttpsPort => _listeners!.HttpsPort;

    public int GrpcPort => _listeners!.GrpcPort;

    /// <summary>0 without --wan-addr.</summary>
    public int WanPort => _listeners!.WanPort;

    /// <summary>0 when etcd's gRPC API is off.</summary>
    public int EtcdPort => _etcdListener?.Port ?? 0;

    /// <summary>Where DNS listens; null when it is off.</summary>
    public IPEndPoint? Dns => _dns?.EndPoint;

    /// <summary>0 when the log is in etcd.</summary>
    public int RaftPort => _serverLog?.Node?.Port ?? 0;

    /// <summary>The last applied index.</summary>
    public ulong StateIndex => State.Index;

    public StateView State => _store.View;

    /// <summary>Bypasses the log, for tests that corrupt the state.</summary>
    internal StateStore Store => _store;

    /// <summary>Bypasses the API, for tests that write entries of another release.</summary>
    internal IReplicatedLog Log => _log!;

    /// <summary>Bypasses the sockets, for tests that send many requests.</summary>
    internal ApiMiddleware Api { get; private set; } = null!;

    /// <summary>The number of blocked queries.</summary>
    public int Waiting => _store.Waiting;

    /// <summary>Registrations from the configuration files.</summary>
    public DeclaredRegistration Declared { get; private set; } = null!;

    /// <summary>How often waiting queries were woken so far.</summary>
    public long Wakeups => _store.Wakeups;

    /// <summary>The number of scheduled probes, TTL expiries and deregistrations.</summary>
    public int ScheduledChecks => _checks?.Scheduled ?? 0;

    /// <summary>HTTP/1.1 requests in progress.</summary>
    public int ActiveClients => _clients.ActiveCount;

    /// <summary>The servers of the cluster, as this one knows them; none when the log is in etcd.</summary>
    public IReadOnlyList<MemberStatus> Members => _serverLog?.Node?.Consensus.Members ?? [];

    /// <summary>The number of session, key and lock-delay timers that this server runs as the leader.</summary>
    public int Deadlines => _deadlines?.Armed ?? 0;

    /// <summary>Faults when the log cannot go on; the process must end then.</summary>
    public Task Failed => _log!.Completion;

    /// <exception cref="StartupException">The data is damaged (65) or in use, or an address is taken (69).</exception>
    /// <param name="bound">Called once all ports are bound, possibly long before the cluster forms.</param>
    public static async Task<KonsulServer> StartAsync(
        ServerSettings settings, ServerParts parts, CancellationToken cancellationToken, Action<KonsulServer>? bound = null)
    {
        var server = new KonsulServer(settings, parts);
        try
        {
            await server.BuildAsync(parts, bound ?? (static _ => { }), cancellationToken);
            return server;
        }
        catch
        {
            await server.DisposeAsync();
            throw;
        }
    }

    /// <summary>Reads the HTTPS certificate files again; returns the error, or null.</summary>
    public string? ReloadTls() => _https?.Reload();

    /// <summary>Takes a snapshot of the state now.</summary>
    public Task SnapshotAsync() => _log!.SnapshotAsync();

    /// <summary>
    /// Transfers leadership while still forwarding requests, then stops accepting and closes each connection after its response. Returns
    /// when all clients have disconnected or the drain times out.
    /// </summary>
    public async Task DrainAsync()
    {
        var node = _serverLog?.Node;
        if (node is not null)
            await node.HandOverAsync(_forced);
        await _listeners!.DrainAsync();
        if (_leave?.IsRequested == true && node is not null)
            await _leave.LeaveAsync(node, _forced);
    }

    public async ValueTask DisposeAsync()
    {
        while (_parts.TryPop(out var part))
            await part.DisposeAsync();
        if (_settings.Temporary is { } temporary)
            Directory.Delete(temporary, recursive: true);
    }

    private async Task BuildAsync(ServerParts parts, Action<KonsulServer> bound, CancellationToken cancellationToken)
    {
        var started = parts.Time.GetTimestamp();
        var ready = parts.Readiness.Add("state", "loading the log");
        var loggers = parts.Logging.Factory;
        if (_settings.Https is { } https)
            _https = Own(new HttpsCredentials(https, parts.Time, loggers.CreateLogger<HttpsCredentials>()));
        var identity = ServerIdentity.Of(_settings);
        var state = new ReplicatedState(_store, identity.NodeName, parts.Mesh.Log, parts.Time);
        Own(new StateMetrics(state, parts.Mesh.Log));

        BuildKeys(parts, state);
        CaSettings Certificates() => _settings.Ca.With(state.View.Ca?.Config);
        var authority = Own(new CaManager(state, Kek, parts.Time, loggers.CreateLogger<CaManager>()));
        var limiter = new IssueLimiter(_settings.Ca.CsrMaxPerSecond, Environment.ProcessorCount * 2, parts.Time);
        var issuer = new LeafIssuer(
            authority, identity.Datacenter, Certificates, limiter, parts.Mesh.Ca, parts.Time, loggers.CreateLogger<LeafIssuer>());
        var certificate = Own(new ServerCertificate(
            issuer, AdvertisedAddress.SubjectNames(_settings), parts.Random, parts.Time, loggers.CreateLogger<ServerCertificate>()));
        var peers = Own(new ServerPeerIdentity(issuer, authority, parts.Random, parts.Time, loggers.CreateLogger<ServerPeerIdentity>()));
        var links = Own(new DatacenterLinks(
            _settings, state, certificate, _tokens, parts.Mesh.Datacenters, parts.Time, loggers.CreateLogger<DatacenterLinks>(), _clients.Closing));
        Own(parts.Mesh.Ca.ObserveRootExpiry(() => authority.IsOpen ? issuer.RootNotAfter - parts.Time.GetUtcNow() : null));

        var discovery = new DiscoveryService(
            _store,
            new DiscoveryOptions
            {
                Datacenter = identity.Datacenter,
                NodeName = identity.NodeName,
                DefaultAllow = _settings.DefaultIntention == IntentionAction.Allow,
                HasLeader = () => StatusEndpoints.LeaderAddress(state, identity).Length > 0,
            },
            parts.Time, loggers, links.Services);
        var spread = new BundlePropagation(state, authority, discovery, c => CallPeersAsync(PeerCallKind.GetTrustReport, default, c));
        var roots = new RootPublisher(
            state, authority, Kek, links.PrimaryCa, parts.Time, loggers.CreateLogger<RootPublisher>());
        Own(new CaStateMetrics(state, certificate, parts.Mesh.Ca, parts.Time));
        var deadlines = _deadlines = new DeadlineService(state, parts.Time, loggers.CreateLogger<DeadlineService>());
        var ttl = new TtlRouter(
            state, node => node == state.NodeName ? _checks?.Ttl : _orphans?.TtlOf(node), (body, c) => CallPeersAsync(PeerCallKind.UpdateTtl, body, c));
        BuildObservability(parts, state, discovery, certificate);
        var host = new ClusterHost(state, Kek, discovery, deadlines, spread.Own, _heartbeats, ttl, OnObservabilityCall);
        var log = _serverLog = Own(new ServerLog(_settings, parts, host));
        Declared = Own(new DeclaredRegistration(state, parts.Declared, _settings.DataDirectory, loggers.CreateLogger<DeclaredRegistration>()));
        var checks = _checks = Own(new HealthCheckService(state, state.NodeName, MayRun, parts.Time, parts.Random, loggers, runScripts: true));
        bool MayRun(HealthCheck check, Node? node) =>
            check.Type != CheckKind.Script || _settings.EnableScriptChecks || parts.Declared().Checks.Any(c => c.CheckId == check.CheckId);
        parts.Metrics.IncludeMeters(DiscoveryMeter.Name);

        var aclSettings = new AclSettings { Enabled = _settings.AclEnabled, AllowsByDefault = _settings.AclAllowsByDefault, InitialToken = identity.PrimaryDatacenter == identity.Datacenter ? _settings.ManagementToken : null };
        var acl = new AclResolver(state, aclSettings, identity.Datacenter, parts.Time, loggers.CreateLogger<AclResolver>());
        Own(new DatacenterStateMetrics(parts.Metrics)).Watch(state, acl, identity, () => (links.Role.Source, links.Replication.Lag));
        var auditLog = BuildAuditLog(parts, state, acl, authority, certificate);
        var callers = new CallerIdentity(state, acl);
        var api = Api = BuildApi(
            parts, identity, state, acl, issuer, ttl, host, discovery, deadlines, links, authority, spread,
            new CaEndpoints(state, roots, spread, _settings.Ca, parts.Time));
        Wire.V1.Discovery.DiscoveryBase streams = acl.Enabled ? new AuthorizedDiscovery(discovery, callers) : discovery;
        var reports = BuildReports(parts, state, callers);
        var protection = new ProtectionMetrics(parts.Metrics);
        var gate = new RequestGate(_settings.Protection, () => state.Log.Status.Role == LogRole.Leader, protection, parts.Time, loggers.CreateLogger<RequestGate>());
        _listeners = Own(await ServerListeners.StartAsync(
            _settings, parts, certificate, _https, protection, gate, api, new CertificatesService(issuer, callers), streams, reports,
            _clients, _misdirected, auditLog, cancellationToken));

        if (_settings.EtcdAddress is { } etcdAddress)
        {
            _etcdListener = Own(await EtcdListener.StartAsync(
                etcdAddress, parts, _etcd!, new EtcdCaller(acl), _settings.Protection, protection, auditLog, cancellationToken));
        }

        _dns = StartDns(parts, identity, acl, links);

        // Disposed first: streams would hold the listeners open.
        Own(discovery);
        Own(reports);

        await log.ListenAsync(AddressesOf(identity), peers);
        (identity.RaftPort, identity.HttpPort, identity.GrpcText) = (log.Node?.Port ?? 0, HttpPort, AddressesOf(identity).Grpc);
        identity.WanPort = _listeners.WanPort;
        bound(this);

        var listening = parts.Time.GetTimestamp();
        _log = await log.OpenAsync(new StateMachine(_store, parts.Mesh.Log, parts.Time), cancellationToken);
        var opened = parts.Time.GetTimestamp();
        state.Attach(_log, log.Node);
        Own(deadlines).Start();
        var audit = Own(new StateAudit(
            log.Audited!, _settings.DataDirectory, Withdraw, log.Node is null ? StateAudit.EveryInEtcd : StateAudit.Every, parts.Mesh.Log, parts.Time,
            loggers.CreateLogger<StateAudit>()));
        var membership = _membership = Own(new Membership(state, log.Node, log.Etcd, () => audit.Distrusted, parts.Time, loggers.CreateLogger<Membership>()));
        Own(parts.Mesh.Log.ObserveAutopilot(() =>
            membership.LastHealth is { } health ? (health.IsHealthy, health.FailureTolerance) : null));
        void Withdraw()
        {
            ready.NotMet("state diverged from the other servers");
            state.Detach();
        }

        var others = _peers = log.Node is { } raft
            ? new RaftPeers(state, raft)
            : new EtcdPeers(state, log.Etcd!, (request, c) => links.Client.SendToAsync(identity.Datacenter, request, c), parts.Time);
        var care = _orphans = Own(new OrphanCheckRunner(
            state, new ServerNodes(identity.IsServerNode), _workloads, () => others.Alive(AutopilotPlan.DeadAfter),
            node => new HealthCheckService(state, node, RemoteCheckPolicy.CanRun, parts.Time, parts.Random, loggers),
            AutopilotPlan.DeadAfter, parts.Time, loggers.CreateLogger<OrphanCheckRunner>()));
        var repair = new RootRepair(state, authority, roots, Kek, loggers.CreateLogger<RootRepair>());
        var rotation = Own(new RootRotation(
            state, authority, roots, repair, spread, Certificates, links.IsTrustedRemotelyAsync, parts.Time,
            loggers.CreateLogger<RootRotation>()));
        var connected = new ConnectedSidecars(
            state, discovery, _heartbeats, others, parts.Time, loggers.CreateLogger<ConnectedSidecars>());
        var liveness = Own(new LivenessMonitor(
            state, new ServerNodes(identity.IsServerNode), _workloads, () =>
            others.Alive(LivenessMonitor.DeadAfter), connected.CollectAsync,
            LivenessMonitor.DeadAfter, new CheckReporter(state, loggers.CreateLogger<CheckReporter>()), parts.Time,
            loggers.CreateLogger<LivenessMonitor>()));
        var bootstrap = new CaBootstrap(
            state, Kek, Certificates, links.PrimaryCa, membership.IsAlone, membership.FetchKeysAsync, parts.Time,
            loggers.CreateLogger<CaBootstrap>());
        var token = new InitialToken(state, aclSettings, parts.Time, loggers.CreateLogger<InitialToken>());
        await log.RunUntilStoppedAsync(
            async stop =>
            {
                var joining = membership.EnterAsync(identity, token, Declared, stop);
                api.HasSavedState = await bootstrap.TryOpenWithoutLeaderAsync(authority, joining, stop);
                if (api.HasSavedState)
                    certificate.Start(isProvisional: true);
                await joining;
                await links.RecallAsync(stop);
                _entered.TrySetResult();
                await bootstrap.OpenAsync(authority, stop);
            },
            cancellationToken);
        certificate.Start();
        links.Start(roots, Certificates);
        Own(new BackupSchedule(
            _settings.Backup, _settings.DataDirectory, identity.Datacenter, state, Own(new BackupMetrics(parts.Metrics)), parts.Time,
            loggers.CreateLogger<BackupSchedule>())).Start();
        if (log.Node is not null)
            peers.Start(log.Node.NodeId);
        _ = checks.ResumeAsync();
        membership.Start();
        audit.Start();
        care.Start();
        liveness.Start();
        rotation.Start();
        StartKeys(parts, state);
        StartSecrets(parts, state);
        _caughtUp = true;
        reports.Start();
        await Own(_replicator).StartAsync(others, cancellationToken);
        ready.Met();
        new StartReport(parts.Time, started, listening, opened)
            .WriteLog(loggers.CreateLogger<KonsulServer>(), log.Node?.Recovery, _log.Status.AppliedIndex);
    }

    /// <summary>DNS gets no view until the server has caught up, so that it never returns a false NXDOMAIN.</summary>
    private DnsServer? StartDns(ServerParts parts, ServerIdentity identity, IAclResolver acl, DatacenterLinks links)
    {
        if (_settings.Dns is not { } options)
            return null;
        try
        {
            return Own(DnsServer.Start(
                options, () => _caughtUp ? _store.View : null, new DnsQuerySources(identity, acl, _tokens, links, new RemoteQueries(links, parts.Time), parts.Random), parts.Mesh.Dns, parts.Random, parts.Time,
                parts.Logging.Factory.CreateLogger<DnsServer>()));
        }
        catch (System.Net.Sockets.SocketException e)
        {
            throw new StartupException(ExitCode.Unavailable, $"cannot listen for DNS on {options.Listen}: {e.Message.TrimEnd('.')}", e);
        }
    }

    /// <summary>The responses of those other servers that respond.</summary>
    private async Task<IReadOnlyList<ReadOnlyMemory<byte>>> CallPeersAsync(ushort kind, ReadOnlyMemory<byte> body, CancellationToken cancellation)
    {
        var responses = _peers is null ? [] : await _peers.CallEachAsync(kind, body, cancellation);
        return [.. responses.Select(r => r.Response).Where(r => !r.IsEmpty)];
    }

    private ServerAddresses AddressesOf(ServerIdentity identity) => new(
        identity.NodeName,
        new HostPort(AdvertisedAddress.OfRaft(_settings), _settings.Raft.Port).ToString(),
        new HostPort(identity.Address, HttpPort).ToString(),
        new HostPort(_settings.Advertise ?? AdvertisedAddress.Of(_settings.Grpc), GrpcPort).ToString());

    private T Own<T>(T part)
    {
        switch (part)
        {
            case IAsyncDisposable later:
                _parts.Push(later);
                break;
            case IDisposable now:
                _parts.Push(new Later(now));
                break;
        }

        return part;
    }

    private sealed class Later(IDisposable part) : IAsyncDisposable
    {
        public ValueTask DisposeAsync()
        {
            part.Dispose();
            return ValueTask.CompletedTask;
        }
    }
}
