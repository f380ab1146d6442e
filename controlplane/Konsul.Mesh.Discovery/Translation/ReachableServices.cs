using System.Collections.Immutable;
using Konsul.Mesh.Discovery.Configuration;
using Konsul.Mesh.Discovery.Remote;
using Konsul.Mesh.Discovery.Resources;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Events;

namespace Konsul.Mesh.Discovery.Translation;

/// <summary>The services a proxy can reach through the discovery chains of its upstreams.</summary>
/// <param name="caller">The service that the proxy stands for.</param>
internal sealed class ReachableServices(string caller)
{
    private readonly Dictionary<string, ClusterTarget> _clusters = new(StringComparer.Ordinal);
    private readonly Dictionary<string, UpstreamSettings> _registered = new(StringComparer.Ordinal);
    private readonly List<RouteTable> _tables = [];
    private readonly HashSet<Topic> _entries = [];

    public void Add(UpstreamChain chain, ServiceProtocol protocol, UpstreamSettings? registered = null)
    {
        foreach (var cluster in chain.Clusters)
        {
            if (registered is { Limits: not null } or { PassiveHealthCheck: not null })
            {
                _registered.TryAdd(cluster.Name, registered);
            }

            // Where a cluster only stands in for others, it is not said who stands in for it.
            if (!_clusters.TryGetValue(cluster.Name, out var known) || (known.Failover.IsEmpty && !cluster.Failover.IsEmpty))
            {
                _clusters[cluster.Name] = cluster with { Protocol = protocol };
            }
        }

        _entries.UnionWith(chain.Entries.Topics);
        if (chain.Table is { } table)
        {
            _tables.Add(table);
        }
    }

    /// <summary>Whether it matters how far away an instance of any of them is.</summary>
    public bool PrefersNear(StateView view) => _clusters.Values.Any(c => ClusterRules.Of(view.Config, caller, c.Service).PrefersNear);

    /// <param name="adapt">Says more about how a service is called than the caller's entries do.</param>
    public IEnumerable<EncodedResource> Encode(
        StateView view, TrustDomain domain, DiscoveryOptions options, ResourceCache cache, Func<ServiceInstance, bool>? sees,
        RemoteView remote,
        Func<string, ClusterRules, ClusterRules>? adapt = null) => _tables.Select(cache.RouteTable).Concat(_clusters.Values.SelectMany(cluster =>
        {
            var rules = ClusterRules.Of(view.Config, caller, cluster.Service).With(_registered.GetValueOrDefault(cluster.Name));
            if (cluster.IsWhole && cluster.IsIn(options.Datacenter))
            {
                cluster = cluster with { VirtualAddress = view.Catalog.MeshAddress(cluster.Service), ManualAddresses = view.Catalog.ManualAddresses(cluster.Service) };
            }

            return (EncodedResource[])
            [
                cache.Cluster(cluster, domain, adapt?.Invoke(cluster.Service, rules) ?? rules), .. cluster.IsIn(options.Datacenter) ? cache.Endpoints(view, cluster, sees)
                    : cache.Endpoints(cluster.Name, cluster.Peer.Length > 0 ? [] : RemoteEndpoints.Of(view, cluster, remote, sees)),
            ];
        }));

    /// <summary>Those in other datacenters.</summary>
    public ImmutableHashSet<RemoteService> Remote(DiscoveryOptions options) =>
        [.. _clusters.Values.Where(c => c.Peer.Length == 0 && !c.IsIn(options.Datacenter)).SelectMany(RemoteEndpoints.Needs)];

    /// <summary>A change of none of these changes anything here.</summary>
    public IEnumerable<Topic> Topics(StateView view, DiscoveryOptions options) => _entries.Concat(_clusters.Values.SelectMany(cluster =>
        ClusterRules.Topics(caller, cluster.Service).Concat(cluster.IsIn(options.Datacenter) ? EndpointsTranslator.Topics(cluster.Service) : RemoteEndpoints.Topics(view, cluster))));
}
