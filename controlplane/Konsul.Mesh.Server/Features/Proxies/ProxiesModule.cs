using System.Text;
using Konsul.Mesh.Discovery;
using Konsul.Mesh.Discovery.Configuration;
using Konsul.Mesh.Discovery.Remote;
using Konsul.Mesh.Discovery.Streams;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Server.Composition;
using Konsul.Mesh.Server.Replication;

namespace Konsul.Mesh.Server.Features.Proxies;

/// <summary>The discovery stream and the list of connected proxies.</summary>
internal static class ProxiesModule
{
    public static DiscoveryService Map(ServerContext server, IRemoteServices remote, Func<bool> hasLeader, IStreamGate gate)
    {
        var options = new DiscoveryOptions
        {
            Datacenter = server.Datacenter,
            NodeName = server.Identity.NodeName,
            DefaultAllow = server.Security.AllowsCallsByDefault,
            AllowsTls12 = server.Settings.AllowsMeshTls12,
            HasLeader = hasLeader,
        };
        var discovery = new DiscoveryService(server.State.Store, options, server.Time, server.Parts.Logging.Factory, remote)
        {
            Gate = gate,
        };
        server.Security.Changed += (_, now) =>
            discovery.Restart(options with { DefaultAllow = now.DefaultIntention == IntentionAction.Allow });
        server.Parts.Metrics.IncludeMeters(DiscoveryMeter.Name);
        server.Map(new MeshEndpoints(server.State, discovery, (id, c) => server.CallPeersAsync(PeerCallKind.ListProxies, id, c)));
        server.PeerCalls.Add(
            PeerCallKind.ListProxies,
            id => ConnectedProxyResponse.ToJson(ConnectedProxyResponse.Of(discovery, Encoding.UTF8.GetString(id.Span))));
        return discovery;
    }
}
