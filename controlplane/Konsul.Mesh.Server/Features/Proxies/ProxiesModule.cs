using System.Text;
using Konsul.Mesh.Contracts.Proxies;
using Konsul.Mesh.Discovery;
using Konsul.Mesh.Discovery.Configuration;
using Konsul.Mesh.Discovery.Remote;
using Konsul.Mesh.Discovery.Streams;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Server.Composition;
using Konsul.Mesh.Server.Replication;

namespace Konsul.Mesh.Server.Features.Proxies;

/// <summary>The discovery stream and the lists of connected proxies and of targets for Prometheus.</summary>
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
        server.Map(
            new MeshEndpoints(server.State, ListConnectedAsync),
            new TargetEndpoints(server.State, discovery, cancellation => ListConnectedAsync("", cancellation)));
        server.PeerCalls.Add(
            PeerCallKind.ListProxies,
            id => ConnectedProxyResponse.ToJson(ConnectedProxyResponse.Of(discovery, Encoding.UTF8.GetString(id.Span))));
        return discovery;

        async Task<List<ProxyConnection>> ListConnectedAsync(string proxyId, CancellationToken cancellation)
        {
            var peerLists = await server.CallPeersAsync(PeerCallKind.ListProxies, Encoding.UTF8.GetBytes(proxyId), cancellation);
            return [.. ConnectedProxyResponse.Of(discovery, proxyId), .. peerLists.SelectMany(ConnectedProxyResponse.FromJson)];
        }
    }
}
