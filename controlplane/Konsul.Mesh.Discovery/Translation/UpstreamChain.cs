using System.Collections.Immutable;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Snapshots;

namespace Konsul.Mesh.Discovery.Translation;

/// <summary>What the entries about an upstream make of it.</summary>
/// <param name="Protocol">What the upstream's registration or the service's defaults declare; auto when neither does.</param>
/// <param name="CommonProtocol">What all services speak that say nothing themselves; may be auto.</param>
/// <param name="Clusters">The upstream's own one, then all that its requests may reach.</param>
/// <param name="Table">Null when all requests simply go to the upstream's own cluster.</param>
/// <param name="Entries">What this depends on.</param>
internal sealed record UpstreamChain(
    ServiceProtocol Protocol, ServiceProtocol CommonProtocol, ImmutableArray<ClusterTarget> Clusters, RouteTable? Table,
    TrackedEntries Entries)
{
    /// <summary>The cluster that the upstream's listener and hosts lead to, before any routing.</summary>
    public string Cluster => Clusters[0].Name;

    /// <summary>What callers speak, given what the upstream's sidecars were registered with.</summary>
    public ServiceProtocol ProtocolWith(ServiceProtocol registered) =>
        Protocol != ServiceProtocol.Auto ? Protocol : registered != ServiceProtocol.Auto ? registered : CommonProtocol;
}
