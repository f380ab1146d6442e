using Konsul.Mesh.Discovery;
using Konsul.Mesh.Server.Composition;
using Konsul.Mesh.Server.Features.Autopilot;
using Konsul.Mesh.Server.Features.Ca;
using Konsul.Mesh.Server.Features.Database;
using Konsul.Mesh.Server.Features.Federation;
using Konsul.Mesh.Server.Features.Login;
using Konsul.Mesh.Server.Features.Storage;
using Konsul.Mesh.Server.Features.Traffic;
using Konsul.Mesh.Server.Http;
using Konsul.Mesh.Server.Replication;

namespace Konsul.Mesh.Server.Features.Diagnostics;

/// <summary>Explains failed calls and checks the cluster.</summary>
internal sealed class DiagnosticsModule(
    ServerContext server, DiscoveryService discovery, ServerCertificate certificate, StorageModule storage, ProviderHealth providers,
    DatabaseProbe databases)
{
    public MisdirectedClients Misdirected { get; } = new(server.Time);

    public void Map(TrafficStore traffic, DatacenterLinks links, Func<CancellationToken, Task<ClusterHealth>> health)
    {
        var (state, time) = (server.State, server.Time);
        var statuses = new StatusCollector(
            state, discovery, certificate, Misdirected, server.Shedder.Record, storage.Read, providers, () => server.Peers, time);
        server.Map(new DiagnosticsEndpoints(
            state, statuses, traffic, links, discovery.Options, server.Settings.Ca, health, providers, databases, time));
        server.Map(new PlatformReportEndpoints(state, time));
        server.PeerCalls.Add(PeerCallKind.GetStatus, statuses.OnCall);
    }
}
