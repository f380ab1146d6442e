using Konsul.Mesh.Api.Features.Workloads;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Http.Blocking;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Api.Scheduling;
using Konsul.Mesh.Server.Authorization;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Http;
using Konsul.Mesh.Server.Http.Overload;
using Konsul.Mesh.Server.Replication;
using Konsul.Mesh.State;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Composition;

/// <summary>The services that all modules share, and the routes, peer calls and disposables that they register.</summary>
internal sealed class ServerContext
{
    private readonly DisposalStack _owned;

    public ServerContext(ServerSettings settings, ServerParts parts, StateStore store, ConnectionDrain clients, DisposalStack owned)
    {
        (Settings, Parts, Clients, _owned) = (settings, parts, clients, owned);
        Identity = ServerIdentity.Of(settings);
        State = new ReplicatedState(store, Identity.NodeName, parts.Mesh.Log, Time);
        State.Quota = Quota = new StateQuota(State, settings.Quota);
        Own(new StateMetrics(State, parts.Mesh.Log));
        Staleness = new StalenessMonitor(State, parts.Readiness, Logger<StalenessMonitor>());
        Security = new ClusterSecurity(State, settings, Logger<ClusterSecurity>());
        Gate = new StateGate(State, Time);
        Acl = new AclResolver(State, Gate, Security, Datacenter, Time, Logger<AclResolver>());
        (ApiMetrics, Timers, Presence) = (new(parts.Metrics), new(Time), new(Time));
        Pace = new FleetPace(() => State.View.Catalog, Time);
        Heartbeats = new Heartbeats(Presence, Pace);
        var shedding = new SheddingRecord(new OverloadMetrics(parts.Metrics), Time);
        Shedder = new LoadShedder(parts.Pool, shedding, Time, Logger<LoadShedder>());
        Queries = new BlockingQueries(State, ApiMetrics, Timers, parts.Random, clients.Closing);
    }

    public ServerSettings Settings { get; }

    public ServerParts Parts { get; }

    public ConnectionDrain Clients { get; }

    public ServerIdentity Identity { get; }

    public ReplicatedState State { get; }

    public StateQuota Quota { get; }

    public StalenessMonitor Staleness { get; }

    public ClusterSecurity Security { get; }

    public StateGate Gate { get; }

    public AclResolver Acl { get; }

    public HttpApiMetrics ApiMetrics { get; }

    public SharedDeadlines Timers { get; }

    /// <summary>This server's discovery streams and recent heartbeats.</summary>
    public PresenceSet Presence { get; }

    public FleetPace Pace { get; }

    public Heartbeats Heartbeats { get; }

    public LoadShedder Shedder { get; }

    public BlockingQueries Queries { get; }

    public TimeProvider Time => Parts.Time;

    public string Datacenter => Identity.Datacenter;

    /// <summary>Null until the log is open.</summary>
    public IServerPeers? Peers { get; set; }

    public List<ApiRoute> Routes { get; } = [];

    /// <summary>Handlers by <see cref="PeerCallKind"/>. Like routes, they must be added before the listeners start.</summary>
    public Dictionary<ushort, Func<ReadOnlyMemory<byte>, byte[]?>> PeerCalls { get; } = [];

    public void Map(params IEndpoints[] endpoints) => Routes.AddRange(endpoints.SelectMany(e => e.Routes));

    /// <summary>Disposes the part at shutdown, before everything that was owned earlier.</summary>
    public T Own<T>(T part) => _owned.Own(part);

    public ILogger<T> Logger<T>() => Parts.Logging.Factory.CreateLogger<T>();

    /// <summary>The responses of those other servers that respond.</summary>
    public async Task<IReadOnlyList<ReadOnlyMemory<byte>>> CallPeersAsync(
        ushort kind, ReadOnlyMemory<byte> body, CancellationToken cancellation)
    {
        var responses = Peers is null ? [] : await Peers.CallEachAsync(kind, body, cancellation);
        return [.. responses.Select(r => r.Response).Where(r => !r.IsEmpty)];
    }
}
