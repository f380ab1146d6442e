using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.InFlight;
using Konsul.Mesh.Discovery;
using Konsul.Mesh.Hosting.Admin;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Log;
using Konsul.Mesh.Raft.Host.Cluster;
using Konsul.Mesh.Server.Composition;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Features.Acl;
using Konsul.Mesh.Server.Features.Agent;
using Konsul.Mesh.Server.Features.Audit;
using Konsul.Mesh.Server.Features.Ca;
using Konsul.Mesh.Server.Features.Catalog;
using Konsul.Mesh.Server.Features.Cluster;
using Konsul.Mesh.Server.Features.ConfigEntries;
using Konsul.Mesh.Server.Features.Coordinates;
using Konsul.Mesh.Server.Features.Database;
using Konsul.Mesh.Server.Features.Diagnostics;
using Konsul.Mesh.Server.Features.EtcdGateway;
using Konsul.Mesh.Server.Features.Events;
using Konsul.Mesh.Server.Features.Federation;
using Konsul.Mesh.Server.Features.Fleet;
using Konsul.Mesh.Server.Features.HealthChecks;
using Konsul.Mesh.Server.Features.History;
using Konsul.Mesh.Server.Features.Intentions;
using Konsul.Mesh.Server.Features.Keys;
using Konsul.Mesh.Server.Features.Liveness;
using Konsul.Mesh.Server.Features.Login;
using Konsul.Mesh.Server.Features.Login.AppRole;
using Konsul.Mesh.Server.Features.Login.Oidc;
using Konsul.Mesh.Server.Features.Monitoring;
using Konsul.Mesh.Server.Features.NodeAgents;
using Konsul.Mesh.Server.Features.Peerings;
using Konsul.Mesh.Server.Features.Proxies;
using Konsul.Mesh.Server.Features.Queries;
using Konsul.Mesh.Server.Features.Quota;
using Konsul.Mesh.Server.Features.Rehearsal;
using Konsul.Mesh.Server.Features.Rollouts;
using Konsul.Mesh.Server.Features.Secrets;
using Konsul.Mesh.Server.Features.Security;
using Konsul.Mesh.Server.Features.Sessions;
using Konsul.Mesh.Server.Features.Snapshots;
using Konsul.Mesh.Server.Features.Storage;
using Konsul.Mesh.Server.Features.Traffic;
using Konsul.Mesh.Server.Features.Transactions;
using Konsul.Mesh.Server.Features.WebUi;
using Konsul.Mesh.Server.Http.Protection;

namespace Konsul.Mesh.Server.Startup;

/// <summary>
/// Lists the features and orders their three phases: creation with routes, listening, and background work. Shutdown reverses the order in
/// which they call <see cref="ServerContext.Own{T}"/>.
/// </summary>
internal sealed class ServerModules
{
    private readonly ServerContext _server;
    private readonly HttpsCredentials? _https;
    private readonly CallerIdentity _callers;
    private readonly CaModule _ca;
    private readonly RootsModule _roots;
    private readonly DatacenterLinks _links;
    private readonly DiscoveryService _discovery;
    private readonly DiagnosticsModule _diagnostics;
    private readonly StorageModule _storage;
    private readonly QuotaModule _quota;
    private readonly LivenessModule _liveness;
    private readonly DatabaseModule _database;
    private readonly AuditLog? _audit;
    private readonly EtcdApi _etcd;
    private readonly PeeringModule _peering;

    public ServerModules(ServerContext server, HttpsCredentials? https, ValueLog values)
    {
        _server = server;
        _https = https;
        _callers = new CallerIdentity(server.State, server.Gate, server.Acl);
        var (settings, parts, state, queries, time) = (server.Settings, server.Parts, server.State, server.Queries, server.Time);
        var tokens = new AgentTokens();
        foreach (var (name, token) in settings.OwnTokens)
            tokens.TrySet(name, token);

        // The keyring seals the CA's key, and the CA gives federation its certificates, so these three come first.
        Keys = new KeysModule(server);
        _ca = new CaModule(server, Keys.Keyring);
        var federation = new FederationModule(server, _ca, tokens);
        _links = federation.Links;
        var api = new ApiSettings(server.Datacenter) { Tokens = tokens, Remote = _links };

        // A proxy leaves a server that reports no leader, for one that has.
        bool HasLeader() => server.Staleness.IsCurrent && StatusEndpoints.LeaderAddress(state, server.Identity).Length > 0;
        var fleet = new FleetModule(server, HasLeader);
        _liveness = new LivenessModule(server, fleet);
        _discovery = ProxiesModule.Map(server, _links.Services, HasLeader, _liveness.Presence);
        _roots = new RootsModule(server, _ca, Keys.Keyring, Keys.Cipher, _discovery, _links.PrimaryCa);
        _roots.Map();
        _peering = new PeeringModule(server, _discovery);
        Sessions = new SessionsModule(server);
        Traffic = new TrafficModule(server, _callers, fleet.Keepalives);

        // The modules below write to the log. They are owned after it, so they stop before it closes.
        var host = new ClusterHost(state, Keys.Keyring, Sessions.Deadlines, server.PeerCalls);
        Log = server.Own(new ServerLog(settings, parts, host, server.Security));
        Declared = server.Own(
            new DeclaredRegistration(state, parts.Declared, settings.DataDirectory, server.Logger<DeclaredRegistration>()));
        Checks = new HealthChecksModule(server);
        server.Own(new DatacenterStateMetrics(parts.Metrics))
            .Watch(state, server.Acl, server.Identity, () => (_links.Role.Source, _links.Replication.Lag));
        server.Own(new VersionMetrics(parts.Metrics)).Watch(state, server.Acl, Traffic.Store);
        _audit = AuditModule.Create(server, _ca);
        _ca.Map();
        _etcd = server.Own(new EtcdApi(state, Sessions.Renewal));
        Cluster = new ClusterModule(server, _links);
        Queries = new QueriesModule(server, api, _links);
        _storage = new StorageModule(server, Log.SlowSyncs, _audit?.Writer);
        _quota = new QuotaModule(server, values);
        var identityProviders = new ProviderHealth(state, server.Time, server.Logger<ProviderHealth>());
        _database = new DatabaseModule(server, Keys.Cipher);
        _diagnostics = new DiagnosticsModule(server, _discovery, _ca.Certificate, _storage, identityProviders, _database.Probe);
        Rollouts = new RolloutsModule(server, Traffic.Store, _discovery, _links, api);

        // Routes are mapped once every module exists, because some need one that is created after their own.
        Keys.Map(() => _ca.Authority.IsOpen);
        federation.Map(_roots.Propagation, Cluster.Members.ForOtherDatacenters, () => Queries.Dns);
        Sessions.Map(api);
        Checks.Map();
        Cluster.Map(host);
        Queries.Map();
        _diagnostics.Map(
            Traffic.Store, _links, Cluster.HealthAsync,
            (rollout, access) => new RolloutResponse(rollout, access, server.Datacenter, server.Time.GetUtcNow()).ToReport());
        _liveness.Map();
        _database.Map(SecretsModule.Map(server, Keys.Cipher, _ca.Certificate));
        var acl = AclModule.Map(server, api, _links);
        var logins = LoginModule.Map(server, acl, Keys.Cipher, identityProviders, new ClientProbe(Keys.Cipher, server.Time).RunAsync);
        AppRoleModule.Map(server, acl, logins, Keys.Cipher);
        OidcModule.Map(server, acl, logins, Keys.Cipher, identityProviders.Keys);
        var ports = new AgentPorts(() => Listeners?.GrpcPort ?? 0, () => Queries.Dns?.EndPoint, settings.EnableScriptChecks);
        AgentModule.Map(server, api, Cluster, ports, ReloadAsync);
        CatalogModule.Map(server, api);
        SnapshotsModule.Map(server, Keys.Keyring);

        // Self-contained endpoints need no module.
        server.Map(
            new NodeAgentEndpoints(
                new(state, server.Heartbeats, server.Identity, time), new(parts.Metrics) { Time = time }, _diagnostics.Agents,
                _diagnostics.Outdated.RequireSupported, queries, server.Acl, api, () => Queries.Dns),
            new EventEndpoints(state, queries),
            new CoordinateEndpoints(state, queries, Cluster.Members, api),
            new TxnEndpoints(state, queries, api, server.Settings.ValueLimits),
            new EtcdJsonEndpoints(_etcd, parts.Drain.Draining),
            new IntentionEndpoints(state, queries, server.Security, time),
            new RehearsalEndpoints(queries, Traffic.Store, api, server.Security, _discovery),
            new ConfigEndpoints(state, queries, time),
            new ConfigSetEndpoints(state, time),
            new HistoryEndpoints(state, queries, api, new(_discovery.Options), time),
            new ReleaseEndpoints(state, new(_discovery.Options), time),
            new DiscoveryChainEndpoints(queries, api),
            new SecurityEndpoints(server.Security, queries),
            new WebUiEndpoints(settings.UiEnabled, settings.UiDirectory));
        var router = new ApiRouter(server.Routes);
        Api = new(router, api, server.Acl, server.ApiMetrics, server.Gate.Entered, time, server.Logger<ApiMiddleware>())
        {
            WaitUntilLoaded = server.Gate.WaitUntilLoadedAsync,
            Budgets = new MemoryBudgets(settings.InFlightLimits, time),
        };
        _diagnostics.WatchRefusals(Api, _callers);
    }

    public KeysModule Keys { get; }

    public SessionsModule Sessions { get; }

    public TrafficModule Traffic { get; }

    public RolloutsModule Rollouts { get; }

    public ServerLog Log { get; }

    public DeclaredRegistration Declared { get; }

    public HealthChecksModule Checks { get; }

    public ClusterModule Cluster { get; }

    public QueriesModule Queries { get; }

    public ServerCertificate Certificate => _ca.Certificate;

    public ApiMiddleware Api { get; }

    public ServerListeners? Listeners { get; private set; }

    public EtcdListener? EtcdListener { get; private set; }

    public string? ReloadTls() => _https?.Reload();

    /// <summary>Binds every port. The API reports no leader until the log is open.</summary>
    public async Task ListenAsync(CancellationToken cancellation)
    {
        var (settings, parts, identity) = (_server.Settings, _server.Parts, _server.Identity);
        var protection = new ProtectionMetrics(parts.Metrics);
        bool IsLeader() => _server.State.Log.Status.Role == LogRole.Leader;
        var gate = new RequestGate(settings.Protection, IsLeader, _server.Shedder, protection, parts.Time, _server.Logger<RequestGate>());
        var transition = new AclTransitionGuard(_server.Security, _server.Gate.Entered, parts.Time);
        Listeners = _server.Own(await ServerListeners.StartAsync(
            settings, parts, _ca.Certificate, _https, protection, gate, transition, _server.Shedder, Api,
            new CertificatesService(_ca.Issuer, _callers, _ca.Certificate),
            new AuthorizedDiscovery(_discovery, _callers, _server.Acl, _diagnostics.Outdated), Traffic.Reports, _peering.Acceptor,
            _server.Clients,
            _diagnostics.Misdirected, _audit, cancellation));
        if (settings.EtcdAddress is { } address)
        {
            var caller = new EtcdCaller(_server.Gate, _server.Acl);
            EtcdListener = _server.Own(await EtcdListener.StartAsync(
                address, parts, _etcd, caller, Api.Budgets, transition, settings.Protection, protection, _audit, cancellation));
        }

        Queries.Listen();

        // Disposed first: streams would hold the listeners open.
        _server.Own(_discovery);
        _server.Own(Traffic.Reports);

        var addresses = new ServerAddresses(
            identity.NodeName,
            new HostPort(AdvertisedAddress.OfRaft(settings), settings.Raft.Port).ToString(),
            new HostPort(identity.HttpHost, Listeners.HttpPort).ToString(),
            new HostPort(settings.Advertise ?? AdvertisedAddress.Of(settings.Grpc), Listeners.GrpcPort).ToString());
        await Log.ListenAsync(addresses, _ca.PeerIdentity);
        (identity.RaftPort, identity.HttpPort, identity.GrpcText) = (Log.Node?.Port ?? 0, Listeners.HttpPort, addresses.Grpc);
        identity.WanPort = Listeners.WanPort;
    }

    /// <summary>Joins the cluster, opens the CA and starts the background work. Call once the log is attached.</summary>
    public async Task StartAsync(ReadinessCondition ready, CancellationToken cancellation)
    {
        Sessions.Start();
        var membership = Cluster.Open(Log.Node, Log.Etcd, ready);
        var orphans = Checks.Open();
        var rotation = _roots.Open(async (root, c) =>
            await _links.IsTrustedRemotelyAsync(root, c) && await _peering.Streams.AreRootsAcknowledgedAsync(c));
        var liveness = _liveness.Open(Checks.Workloads);
        await Log.RunUntilStoppedAsync(stop => JoinAsync(membership, stop), cancellation);

        // The CA is open now. Links to other datacenters need this server's certificate, and rollouts need the traffic store.
        _ca.Certificate.Start();
        _links.Start(_roots.Publisher, _ca.Settings);
        SnapshotsModule.Start(_server);
        if (Log.Node is not null)
            _ca.PeerIdentity.Start(Log.Node.NodeId);
        _ = Checks.Local.ResumeAsync();
        Cluster.Start();
        _storage.Start();
        _quota.Start();
        orphans.Start();
        liveness.Start();
        rotation.Start();
        _roots.FollowIssuer();
        Keys.Start();
        _database.Start();
        _peering.Start();
        Queries.Start();
        await Traffic.StartAsync(cancellation);
        Rollouts.Start();
    }

    private async Task JoinAsync(Membership membership, CancellationToken cancellation)
    {
        var bootstrap = _roots.CreateBootstrap(membership.IsAlone, membership.FetchKeysAsync);
        var secret = _server.Identity.PrimaryDatacenter == _server.Datacenter ? _server.Settings.ManagementToken : null;
        var token = new InitialToken(_server.State, secret, _server.Time, _server.Logger<InitialToken>());
        var joining = membership.EnterAsync(_server.Identity, _server.Security, token, Declared, cancellation);

        // A server that restarts without a leader opens the CA from its saved state, so that it can serve stale reads while it waits.
        Api.HasSavedState = await bootstrap.TryOpenWithoutLeaderAsync(_ca.Authority, joining, cancellation);
        if (Api.HasSavedState)
        {
            _server.Gate.OnLoaded();
            _ca.Certificate.Start(isProvisional: true);
        }

        await joining;
        await _links.RecallAsync(cancellation);
        _server.Gate.OnEntered();
        await bootstrap.OpenAsync(_ca.Authority, cancellation);
    }

    private Task ReloadAsync(CancellationToken cancellation) =>
        (_server.Parts.Reload() ?? ReloadTls()) is { } refused ? throw ApiException.Failed(refused) : Declared.EnsureAsync(cancellation);
}
