using Konsul.Mesh.Api.Features.HealthChecks;
using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Discovery;
using Konsul.Mesh.Server.Composition;
using Konsul.Mesh.Server.Replication;

namespace Konsul.Mesh.Server.Features.Liveness;

/// <summary>Detects lost servers, agents, sidecars and workloads.</summary>
internal sealed class LivenessModule(ServerContext server, DiscoveryService discovery, WorkloadChecks workloads)
{
    public void Map() => server.PeerCalls.Add(
        PeerCallKind.ListConnected, _ => ConnectedSidecars.Encode(server.State.View.Catalog, discovery, server.Heartbeats));

    public LivenessMonitor Open()
    {
        var (state, peers) = (server.State, server.Peers!);
        var connected = new ConnectedSidecars(state, discovery, server.Heartbeats, peers, server.Time, server.Logger<ConnectedSidecars>());
        return server.Own(new LivenessMonitor(
            state, new ServerNodes(server.Identity.IsServerNode), workloads, () => peers.Alive(LivenessMonitor.DeadAfter),
            connected.CollectAsync, LivenessMonitor.DeadAfter, new CheckReporter(state, server.Logger<CheckReporter>()), server.Time,
            server.Logger<LivenessMonitor>()));
    }
}
