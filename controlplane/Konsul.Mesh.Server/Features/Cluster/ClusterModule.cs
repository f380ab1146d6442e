using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Etcd;
using Konsul.Mesh.Hosting.Admin;
using Konsul.Mesh.Raft.Host.Cluster;
using Konsul.Mesh.Server.Composition;
using Konsul.Mesh.Server.Features.Autopilot;
using Konsul.Mesh.Server.Features.Federation;
using Konsul.Mesh.Server.Replication;
using Konsul.Mesh.Server.Scheduling;

namespace Konsul.Mesh.Server.Features.Cluster;

/// <summary>Membership, autopilot and the comparison of state digests.</summary>
internal sealed class ClusterModule(ServerContext server, DatacenterLinks links)
{
    private Membership? _membership;
    private StateAudit? _audit;

    public MemberList Members { get; } = new(server.State, server.Identity, links);

    public GracefulLeave Leave { get; } =
        new(server.State, server.Parts.Drain, server.Settings.DrainTimeout, server.Time, server.Logger<GracefulLeave>());

    public Task<ClusterHealth> HealthAsync(CancellationToken cancellation) =>
        _membership?.HealthAsync(cancellation) ?? Task.FromResult(ClusterHealth.Unknown);

    public void Map(ClusterHost host) => server.Map(
        new JoinEndpoints(server.State, Members),
        new StatusEndpoints(server.State, server.Identity, server.Staleness, HealthAsync),
        new PeerEndpoints(host, server.Datacenter),
        new RaftEndpoints(server.State, (id, c) => _membership?.ForgetAsync(id, c) ?? throw ApiException.NoLeader()),
        new AutopilotEndpoints(server.State, HealthAsync));

    /// <summary>Call with either the Raft node or the etcd log.</summary>
    public Membership Open(ClusterNode? node, EtcdLog? etcd, ReadinessCondition ready)
    {
        var (state, time, metrics) = (server.State, server.Time, server.Parts.Mesh.Log);
        _audit = server.Own(new StateAudit(
            node is null ? etcd! : node, server.Settings.DataDirectory, Withdraw, node is null ? StateAudit.EveryInEtcd : StateAudit.Every,
            metrics, time, server.Logger<StateAudit>()));
        _membership = server.Own(new Membership(state, node, etcd, () => _audit.Distrusted, time, server.Logger<Membership>()));
        server.Own(metrics.ObserveAutopilot(() => _membership.LastHealth is { } last ? (last.IsHealthy, last.FailureTolerance) : null));
        server.Peers = node is null
            ? new EtcdPeers(state, etcd!, (request, c) => links.Client.SendToAsync(server.Datacenter, request, c), time)
            : new RaftPeers(state, node);
        return _membership;

        void Withdraw()
        {
            ready.NotMet("state diverged from the other servers");
            state.Detach();
        }
    }

    public void Start()
    {
        _membership!.Start();
        _audit!.Start();
        var log = server.Logger<StalenessMonitor>();
        server.Own(new PeriodicTask("Cannot check the log", server.Staleness.CheckAsync, StalenessMonitor.Interval, server.Time, log))
            .Start();
    }
}
