using Konsul.Mesh.Api.Features.HealthChecks;
using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Server.Composition;
using Konsul.Mesh.Server.Features.Fleet;
using Konsul.Mesh.Server.Replication;

namespace Konsul.Mesh.Server.Features.Liveness;

/// <summary>Detects lost servers, agents, sidecars and workloads.</summary>
internal sealed class LivenessModule(ServerContext server, FleetModule fleet)
{
    public LocalPresence Presence { get; } =
        new(() => server.State.View.Catalog, server.Presence, server.Pace, fleet.Admission, fleet.Balancer, server.Time)
        {
            IsStale = () => server.Staleness.IsStale,
        };

    public void Map() => server.PeerCalls.Add(PeerCallKind.ListConnected, Presence.OnCall);

    public LivenessMonitor Open(WorkloadChecks workloads)
    {
        var (state, peers) = (server.State, server.Peers!);
        var connected = new ConnectedSidecars(Presence, server.Pace, peers, server.Time, server.Logger<ConnectedSidecars>());
        return server.Own(new LivenessMonitor(
            state, new ServerNodes(server.Identity.IsServerNode), workloads, server.Pace, () => peers.Alive(LivenessMonitor.DeadAfter),
            connected.CollectAsync, LivenessMonitor.DeadAfter, new CheckReporter(state, server.Logger<CheckReporter>()), server.Time,
            server.Logger<LivenessMonitor>()));
    }
}
