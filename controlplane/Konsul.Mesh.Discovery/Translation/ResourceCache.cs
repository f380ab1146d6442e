using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Net;
using Google.Protobuf;
using Konsul.Mesh.Discovery.Resources;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.State;
using Konsul.Mesh.Wire.Mapping;
using Konsul.Mesh.Wire.V1;
using Cluster = Konsul.Mesh.Model.Snapshots.Cluster;
using Endpoint = Konsul.Mesh.Model.Snapshots.Endpoint;
using Route = Konsul.Mesh.Model.Snapshots.Route;
using RouteTable = Konsul.Mesh.Model.Snapshots.RouteTable;
using TrustBundle = Konsul.Mesh.Model.Identity.TrustBundle;

namespace Konsul.Mesh.Discovery.Translation;

/// <summary>
/// The resources that several proxies share, each made and serialised once per index of what it depends on. A memo of pure functions:
/// without it every result is the same, only slower. Any number of threads; two that miss at once make the same bytes twice.
/// </summary>
public sealed class ResourceCache
{
    /// <summary>Past this the cache starts anew, so that services that came and went do not add up.</summary>
    private const int MaxEntries = 50_000;

    private readonly ConcurrentDictionary<(ResourceType Type, string Name), Entry> _entries = new();
    private readonly ConcurrentDictionary<UpstreamTarget, UpstreamChain> _chains = new();
    private readonly ConcurrentDictionary<string, ((ulong, ServiceSubset, bool) Stamp, IReadOnlyList<EncodedResource> Resources)> _endpoints = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, (ulong Stamp, ServiceDistribution Spread)> _spreads = new(StringComparer.Ordinal);

    private volatile EndpointMemo _memo = new();

    /// <summary>After a restore indexes may mean something else.</summary>
    public void Clear()
    {
        _entries.Clear();
        _chains.Clear();
        _spreads.Clear();
        _endpoints.Clear();
        _memo = new EndpointMemo();
    }

    /// <summary>Counted once for all instances of the service, each of which asks.</summary>
    internal ServiceDistribution Spread(StateView view, string service)
    {
        var stamp = EndpointsTranslator.Stamp(view, service);
        if (_spreads.TryGetValue(service, out var known) && known.Stamp == stamp)
        {
            return known.Spread;
        }

        if (_spreads.Count >= MaxEntries)
        {
            _spreads.Clear();
        }

        var spread = new ServiceDistribution(EndpointsTranslator.Translate(view, service, memo: _memo).Select(e => (e.Region, e.Zone)));
        _spreads[service] = (stamp, spread);
        return spread;
    }

    /// <summary>Compiled once for all proxies, and anew only when an entry that it depends on is another.</summary>
    internal UpstreamChain Chain(StateView view, UpstreamTarget target, TrustDomain domain)
    {
        if (_chains.TryGetValue(target, out var known) && known.Entries.HoldIn(view.Config))
        {
            return known;
        }

        if (_chains.Count >= MaxEntries)
        {
            _chains.Clear();
        }

        return _chains[target] = ChainTranslator.Translate(view.Config, target, domain);
    }

    internal EncodedResource RouteTable(RouteTable table) =>
        Get(ResourceType.RouteTable, table.Cluster, table, () => RouteTableMapping.ToWire(table));

    /// <param name="view">The state.</param>
    /// <param name="target">Of which instances.</param>
    /// <param name="sees">Leaves out instances that one proxy may not know of.</param>
    /// <returns>One, or several for a service with very many instances.</returns>
    internal IReadOnlyList<EncodedResource> Endpoints(StateView view, ClusterTarget target, Func<ServiceInstance, bool>? sees = null)
    {
        var isDirect = CaptureTranslator.IsDialedDirectly(view.Config, target.Service);
        var stamp = (EndpointsTranslator.Stamp(view, target.Service), target.Subset, isDirect);
        if (sees is null && _endpoints.TryGetValue(target.Name, out var known) && known.Stamp == stamp)
        {
            return known.Resources;
        }

        // Told apart by what is in them: parts that a change does not touch are not made again, and who sees the same gets the same bytes.
        var resources = Endpoints(target.Name, EndpointsTranslator.Translate(view, target.Service, target.Subset, sees, isDirect, _memo));
        if (sees is null)
        {
            if (_endpoints.Count >= MaxEntries)
            {
                _endpoints.Clear();
            }

            _endpoints[target.Name] = (stamp, resources);
        }

        return resources;
    }

    /// <summary>The same for instances elsewhere.</summary>
    /// <param name="name">Of the cluster.</param>
    /// <param name="endpoints">Default while they are not known.</param>
    internal IReadOnlyList<EncodedResource> Endpoints(string name, ImmutableArray<Endpoint> endpoints) => endpoints.IsDefault
        ? [new EncodedResource(ResourceType.Endpoints, name, EndpointsMapping.ToWire([])) { IsStandIn = true }]
        : Endpoints(name, (IReadOnlyList<Endpoint>)endpoints);

    private IReadOnlyList<EncodedResource> Endpoints(string name, IReadOnlyList<Endpoint> endpoints) =>
        [.. EndpointParts.Divide(name, endpoints).Select(part => Get(ResourceType.Endpoints, part.Name, part, part.ToWire))];

    internal EncodedResource Cluster(ClusterTarget target, TrustDomain domain, ClusterRules rules) => Get(ResourceType.Cluster, target.Name, (target, domain, rules), () =>
        ClusterMapping.ToWire(rules.Apply(new Cluster
        {
            Name = target.Name,
            Service = target.Service,
            Datacenter = target.Datacenter,
            Sni = target.ExternalSni ?? ServiceSni.For(
                target.Service, Names.DefaultNamespace, target.Datacenter, domain, target.SubsetName.Length > 0 ? target.SubsetName : null),
            Identity = SpiffeId.ForService(domain, Names.DefaultNamespace, target.Datacenter, target.Service),
            Protocol = target.Protocol,
            ConnectTimeout = target.ConnectTimeout,
            Failover = target.Failover,
            VirtualAddress = target.VirtualAddress,
            ManualAddresses = [.. target.ManualAddresses.Select(IPAddress.Parse)],
        })));

    internal EncodedResource Route(Route route) => Get(ResourceType.Route, route.Host, route.Cluster, () => RouteMapping.ToWire(route));

    internal EncodedResource Intentions(StateView view, string service, bool defaultAllow) =>
        Get(ResourceType.Intentions, service, IntentionsTranslator.Stamp(view, defaultAllow), () => IntentionsTranslator.Translate(view, service, defaultAllow));

    internal EncodedResource TrustBundle(StateView view, TrustDomain domain) =>
        Get(ResourceType.TrustBundle, domain.Name, view.Ca!.Index, () =>
            TrustBundleMapping.ToWire(new TrustBundle(domain, [.. view.Ca.Roots.Select(root => root.Certificate)])));

    private EncodedResource Get(ResourceType type, string name, object stamp, Func<IMessage> make)
    {
        if (_entries.TryGetValue((type, name), out var entry) && entry.Stamp.Equals(stamp))
        {
            return entry.Resource;
        }

        var made = new EncodedResource(type, name, make());
        var resource = entry?.Resource.Version == made.Version ? entry.Resource : made;
        if (_entries.Count >= MaxEntries)
        {
            _entries.Clear();
        }

        _entries[(type, name)] = new Entry(stamp, resource);
        return resource;
    }

    private sealed record Entry(object Stamp, EncodedResource Resource);
}
