using System.Collections.Immutable;
using Konsul.Mesh.Discovery.Configuration;
using Konsul.Mesh.Discovery.Remote;
using Konsul.Mesh.Discovery.Resources;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Events;

namespace Konsul.Mesh.Discovery.Translation;

/// <summary>The services a proxy can reach through the discovery chains of its upstreams.</summary>
/// <param name="caller">The service that the proxy stands for.</param>
/// <param name="visibility">The caller's access to other services.</param>
internal sealed class ReachableServices(string caller, ServiceVisibility visibility)
{
    private readonly Dictionary<string, ClusterTarget> _clusters = new(StringComparer.Ordinal);
    private readonly Dictionary<string, UpstreamSettings> _registered = new(StringComparer.Ordinal);
    private readonly List<UpstreamChain> _chains = [];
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

            // A cluster that is reached only as a failover target has no failover list of its own.
            if (!_clusters.TryGetValue(cluster.Name, out var known) || known.IsHidden
                || (known.Failover.IsEmpty && !cluster.Failover.IsEmpty))
            {
                _clusters[cluster.Name] = cluster with { Protocol = protocol };
            }
        }

        _chains.Add(chain);
        _entries.UnionWith(chain.Entries.Topics);
        if (chain.Table is { } table)
        {
            _tables.Add(table);
        }
    }

    /// <summary>Whether any cluster is balanced by locality.</summary>
    public bool PrefersNear(StateView view) => _clusters.Values.Any(c => ClusterRules.Of(view.Config, caller, c.PeeredService).PrefersNear);

    /// <summary>Sets <see cref="ClusterTarget.AllowsAllRequests"/>, which is all that the caller learns of their intentions.</summary>
    public void EvaluateIntentions(StateView view, DiscoveryOptions options, ResourceCache cache, RemoteView remote)
    {
        foreach (var cluster in _clusters.Values.Where(c => c.Peer.Length == 0).ToList())
        {
            var isLocal = cluster.IsIn(options.Datacenter);
            var identities = isLocal
                ? ServiceVisibility.IdentitiesOf(view, cluster, options.Datacenter, cache)
                : RemoteIdentities(cluster, remote);
            _entries.UnionWith(identities.SelectMany(IntentionsTranslator.Topics));
            _entries.UnionWith(identities.Select(Topic.Chain));

            // Intentions are replicated between datacenters, but each has its own default.
            var decisions = identities.Select(identity => cache.EnforcedPolicy(view, identity, options.DefaultAllow).Decide(caller));
            var allowsAll = identities.Count > 0 && decisions.All(d => d.Allowed && (isLocal || d.IntentionId.Length > 0));
            _clusters[cluster.Name] = cluster with { AllowsAllRequests = allowsAll };
        }
    }

    /// <summary>Adds their resources, and what those depend on, to the proxy's own.</summary>
    /// <param name="adapt">Overrides the rules from the caller's config entries.</param>
    public ProxyTranslation Complete(
        IEnumerable<EncodedResource> own, HashSet<Topic> topics, StateView view, TrustDomain domain, DiscoveryOptions options,
        ResourceCache cache, RemoteView remote, Func<string, ClusterRules, ClusterRules>? adapt = null)
    {
        List<EncodedResource> resources = [.. own, .. _tables.Select(cache.RouteTable)];
        var captured = Captured(view, options, cache);
        foreach (var (name, cluster) in _clusters)
        {
            var rules = ClusterRules.Of(view.Config, caller, cluster.PeeredService).With(_registered.GetValueOrDefault(name));
            rules = cluster.IsHidden ? rules with { Resolver = null } : rules;
            rules = adapt?.Invoke(cluster.Service, rules) ?? rules;
            topics.UnionWith(ClusterRules.Topics(caller, cluster.Service));
            if (cluster.Peer.Length > 0)
            {
                resources.AddRange(ImportTranslator.Translate(view, cluster, rules, cache, topics));
                continue;
            }

            var isLocal = cluster.IsIn(options.Datacenter);
            var addressed = !cluster.IsWhole || !isLocal || cluster.IsHidden ? cluster : cluster with
            {
                VirtualAddress = cache.Facts(view, cluster.Service).VirtualAddress,
                ManualAddresses = view.Catalog.ManualAddresses(cluster.Service, options.Cluster),
                CapturesPorts = captured.Contains(name) || cache.Facts(view, cluster.Service).IsMeshed,
                PassthroughPods = PassthroughPods(cluster.Service, cache.Facts(view, cluster.Service)),
            };
            resources.Add(cache.Cluster(addressed, domain, rules));
            resources.AddRange(isLocal
                ? cache.Endpoints(view, cluster, visibility.Instances(cluster.Service))
                : cache.Endpoints(name, RemoteEndpoints.Of(view, cluster, remote, visibility)));
            topics.UnionWith(isLocal ? [] : RemoteEndpoints.Topics(view, cluster));
        }

        // Where other resources depend on a service's instances too, replacing its endpoints is not enough.
        var local = _clusters.Values.Where(c => c.IsIn(options.Datacenter)).GroupBy(c => c.Service).ToList();
        var refreshable = local.Where(s => !EndpointsTranslator.Topics(s.Key).Any(topics.Contains))
            .ToDictionary(s => s.Key, s => (cache.Facts(view, s.Key), s.ToArray()), StringComparer.Ordinal);
        topics.UnionWith(_entries.Concat(local.SelectMany(s => EndpointsTranslator.Topics(s.Key))));
        if (visibility.UsedIntentions)
        {
            topics.Add(Topic.Intentions);
        }

        return new ProxyTranslation(caller, new ResourceSet(resources.DistinctBy(r => (r.Type, r.Name))), topics)
        {
            Remote = _clusters.Values.Where(c => c.Peer.Length == 0 && !c.IsIn(options.Datacenter))
                .SelectMany(RemoteEndpoints.Needs).ToImmutableHashSet(),
            Refreshable = refreshable,
        };
    }

    /// <summary>Empty while the instances are unknown.</summary>
    private static List<string> RemoteIdentities(ClusterTarget cluster, RemoteView remote)
    {
        var (ns, name) = QualifiedName.Split(cluster.Service);
        return !remote.Services.TryGetValue(cluster.Remote, out var instances) ? [] :
        [
            .. instances.Select(e => e.Identities.Length > 0 ? e.Identities : name).DefaultIfEmpty(name).Distinct()
                .Select(identity => QualifiedName.Of(ns, identity)),
        ];
    }

    /// <summary>A caller that may see only some of the pods leaves the choice to kube-proxy.</summary>
    private IReadOnlyList<Endpoint>? PassthroughPods(string service, ServiceFacts facts) =>
        facts.PassthroughPods.Count > 0 && visibility.Instances(service) is null ? facts.PassthroughPods : null;

    /// <summary>The clusters whose routes or failover lead into the mesh, even if none of their own instances is in it.</summary>
    private HashSet<string> Captured(StateView view, DiscoveryOptions options, ResourceCache cache) =>
    [
        .. from chain in _chains
           where chain.Clusters.Skip(1).Any(c => !c.IsIn(options.Datacenter) || cache.Facts(view, c.Service).IsMeshed)
               || (chain.Table is not null && !chain.Clusters.Any(c => cache.Facts(view, c.Service).HasUnmeshedPods))
           select chain.Cluster,
    ];
}
