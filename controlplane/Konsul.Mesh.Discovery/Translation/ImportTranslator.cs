using System.Collections.Immutable;
using Konsul.Mesh.Discovery.Resources;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Events;
using Konsul.Mesh.State.Peerings;
using Konsul.Mesh.State.Queries;

namespace Konsul.Mesh.Discovery.Translation;

/// <summary>Translates a peer's service. Callers send the peer's own SNI, so its gateways and pods route them like any other.</summary>
internal static class ImportTranslator
{
    /// <param name="topics">Receives what the result depends on.</param>
    public static IEnumerable<EncodedResource> Translate(
        StateView view, ClusterTarget target, ClusterRules rules, ResourceCache cache, HashSet<Topic> topics)
    {
        topics.UnionWith([Topic.Import(target.Peer, target.Service), Topic.PeerRoute(target.Peer)]);
        topics.UnionWith(target.MeshGateway == RemoteEndpoints.Local ? MeshGateways.Topics(view) : []);

        var mesh = view.Peerings.Find(target.Peer)?.Mesh;
        var addressed = target with
        {
            Datacenter = mesh?.Datacenter ?? target.Datacenter,
            VirtualAddress = view.Peerings.Import(target.PeeredService) is { } import ? VirtualServices.AddressOf(view, import) : null,
        };
        var cluster = cache.Cluster(addressed, mesh?.Bundle().TrustDomain ?? TrustDomain.ForCluster(Guid.Empty), rules);
        var (endpoints, reason) = Endpoints(view, target);
        return endpoints.IsEmpty
            ? [cluster, new(Wire.V1.ResourceType.Endpoints, target.Name, new Wire.V1.Endpoints { EmptyReason = reason })]
            : [cluster, .. cache.Endpoints(target.Name, endpoints)];
    }

    /// <returns>The endpoints, and the <see cref="EmptyReason"/> in case none is healthy.</returns>
    public static (ImmutableArray<Endpoint> Endpoints, string Reason) Endpoints(StateView view, ClusterTarget target)
    {
        if (view.Peerings.Find(target.Peer) is not { Mesh: { } mesh } peering)
            return ([], EmptyReason.NoPeering);
        if (view.Peerings.Import(target.PeeredService) is not { } import)
            return ([], EmptyReason.NotExported);
        if (mesh.Gateways.IsEmpty)
            return ([], EmptyReason.NoPeerGateway);

        var isLocal = target.MeshGateway == RemoteEndpoints.Local;
        var gateways = isLocal ? RemoteEndpoints.Join(MeshGateways.Of(view, useWanAddress: false)) : string.Join(' ', mesh.Gateways);
        if (gateways.Length == 0)
            return ([], EmptyReason.NoLocalGateway);
        if (isLocal && peering.VerifiedGateways.IsEmpty)
            return ([], EmptyReason.Unverified);

        var farGateways = isLocal ? string.Join(' ', peering.VerifiedGateways) : "";
        var endpoints = import.Endpoints.Select(e => new Endpoint(e.Id, e.Address, e.Port, e.Weight)
        {
            Identities = e.Identity,
            Region = e.Region,
            Zone = e.Zone,
            IsSilent = e.IsSilent,
            Gateways = gateways,
            FarGateways = farGateways,
        });
        return ([.. endpoints], EmptyReason.NoneAtPeer);
    }
}
