using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Net;
using Google.Protobuf;
using Konsul.Mesh.Discovery.Configuration;
using Konsul.Mesh.Discovery.Remote;
using Konsul.Mesh.Discovery.Resources;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Authorization;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Queries;
using Konsul.Mesh.Wire.Mapping;
using Konsul.Mesh.Wire.V1;
using Cluster = Konsul.Mesh.Model.Snapshots.Cluster;
using Endpoint = Konsul.Mesh.Model.Snapshots.Endpoint;
using Route = Konsul.Mesh.Model.Snapshots.Route;
using RouteTable = Konsul.Mesh.Model.Snapshots.RouteTable;
using TrustBundle = Konsul.Mesh.Model.Identity.TrustBundle;

namespace Konsul.Mesh.Discovery.Translation;

/// <summary>
/// Caches resources that proxies share, serializing each once per version of its inputs. It never affects results. Thread-safe; concurrent
/// misses may compute the same bytes twice.
/// </summary>
public sealed class ResourceCache
{
    /// <summary>The cache is cleared beyond this size, whatever the size of the mesh.</summary>
    internal const int MaxEntries = 50_000;

    /// <summary>A small mesh clears the cache no more often than after so many removals.</summary>
    internal const int MinRemovals = 1024;

    private readonly ConcurrentDictionary<(ResourceType Type, string Name), Entry> _entries = new();
    private readonly ConcurrentDictionary<UpstreamTarget, UpstreamChain> _chains = new();
    private readonly IndexedCache<(ulong, ServiceSubset, bool), IReadOnlyList<EncodedResource>> _endpoints = new();
    private readonly IndexedCache<ulong, ServiceDistribution> _spreads = new();
    private readonly IndexedCache<(ulong, bool), ServiceFacts> _facts = new();
    private readonly IndexedCache<(ulong, bool), IntentionPolicy> _policies = new();
    private readonly IndexedCache<string, IntentionPolicy> _enforced = new();
    private readonly IndexedCache<ulong, ILookup<string, string>> _names = new();
    private readonly IndexedCache<ulong, HashSet<string>?> _searched = new();
    private readonly IndexedCache<ulong, bool> _prefersNear = new();
    private readonly IndexedCache<ulong, AttachedIndex> _attached = new();
    private volatile EndpointCache _endpointCache = new();
    private volatile OutboundCache? _outbound;
    private int _removals;

    internal int Count => _entries.Count;

    /// <summary>
    /// Clears the cache once as many records were removed as the mesh has. So what it keeps of removed services stays in proportion to
    /// the mesh, and a steady mesh never pays for it. Call it on the thread that applies commands.
    /// </summary>
    public void Publish(StateChange change)
    {
        var (before, after) = (RecordsIn(change.Before), RecordsIn(change.After));
        _removals += Math.Max(before - after, 0);

        // After a restore, indexes may mean something else.
        if (change.Restored || _removals >= Math.Max(after, MinRemovals))
        {
            _removals = 0;
            Clear();
        }
    }

    public void Clear()
    {
        _entries.Clear();
        _chains.Clear();
        _spreads.Clear();
        _endpoints.Clear();
        _facts.Clear();
        _policies.Clear();
        _enforced.Clear();
        _names.Clear();
        _searched.Clear();
        _attached.Clear();
        _prefersNear.Clear();
        _endpointCache = new EndpointCache();
    }

    internal ProxyTranslation Outbound(StateView view, OutboundSpec spec, TrustDomain domain, ReadAccess? access, RemoteView remote) =>
        OutboundOf(view).Translation(view, spec, domain, access, remote);

    internal CaptureScope Scope(StateView view, OutboundSpec spec, TrustDomain domain) => OutboundOf(view).Scope(view, spec, domain);

    /// <summary>Computed once and shared by all instances of the service.</summary>
    internal ServiceDistribution Spread(StateView view, string service) => _spreads.Get(
        service, EndpointsTranslator.CacheVersion(view, service),
        () => new(EndpointsTranslator.Translate(view, service, endpointCache: _endpointCache).Where(e => !e.IsDirectOnly)
            .Select(e => (e.Region, e.Zone))));

    internal ServiceFacts Facts(StateView view, string service) => PeeredName.IsPeered(service)
        ? ServiceFacts.Of(view.Peerings.Import(service))
        : _facts.Get(
            service, (EndpointsTranslator.CacheVersion(view, service), view.Catalog.AssignsVirtualAddresses),
            () => ServiceFacts.Of(view, service, _endpointCache));

    internal IntentionPolicy Policy(StateView view, string service, bool defaultAllow) =>
        _policies.Get(service, (view.Intentions.Index, defaultAllow), () => IntentionPolicy.Compile(
            service, view.Intentions.ForDestination(service), defaultAllow ? IntentionAction.Allow : IntentionAction.Deny));

    /// <summary>The policy as the service's proxies compile it. Unlike <see cref="Policy"/> it has the JWTs that entries need.</summary>
    internal IntentionPolicy EnforcedPolicy(StateView view, string service, bool defaultAllow)
    {
        var sent = Intentions(view, service, defaultAllow);
        return _enforced.Get(service, sent.Version, () =>
            IntentionsMapping.TryRead(service, sent.Wire.Body, out var read) is null ? read!.Policy : IntentionPolicy.DenyAll);
    }

    /// <summary>The services that captured traffic can name, by namespace.</summary>
    internal ILookup<string, string> MeshServices(StateView view) => _names.Get("", view.Index, () =>
        VirtualServices.Names(view).Where(s => QualifiedName.Check(s) is null).ToLookup(QualifiedName.NamespaceOf, StringComparer.Ordinal));

    /// <inheritdoc cref="CaptureScope.Searched"/>
    internal HashSet<string>? SearchedNamespaces(StateView view, string caller, DiscoveryOptions options) => options.DefaultAllow
        ? null
        : _searched.Get(
            $"{caller} {options.Cluster}", Math.Max(view.Intentions.Index, AttachedIndex.Version(view)),
            () => CaptureScope.Searched(view, caller, Attached(view, options)));

    internal AttachedIndex Attached(StateView view, DiscoveryOptions options) =>
        _attached.Get(
            ClusterNames.Qualify(options.Datacenter, options.Cluster), AttachedIndex.Version(view),
            () => new(view, options.Datacenter, options.Cluster));

    /// <summary>Whether any service is balanced by locality.</summary>
    internal bool AnyPrefersNear(StateView view) =>
        new ClusterRules(null, null, null, view.Config.ProxyDefaults()?.PrioritizeByLocality).PrefersNear
        || _prefersNear.Get("", view.Config.IndexOf(ServiceResolver.KindWord), () =>
            view.Config.OfKind(ServiceResolver.KindWord).Any(r => new ClusterRules((ServiceResolver)r, null, null, null).PrefersNear));

    /// <summary>Shared by all proxies, and recompiled only when an entry that it depends on changes.</summary>
    internal UpstreamChain Chain(StateView view, UpstreamTarget target, TrustDomain domain)
    {
        if (_chains.TryGetValue(target, out var known) && known.Entries.AreUnchangedIn(view.Config))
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

    /// <param name="sees">Leaves out instances that one proxy may not know of.</param>
    /// <returns>One, or several for a service with very many instances.</returns>
    internal IReadOnlyList<EncodedResource> Endpoints(StateView view, ClusterTarget target, Func<ServiceInstance, bool>? sees = null)
    {
        if (target.Backend is { } backend)
        {
            return _endpoints.Get(
                $"{target.Name} {string.Join(' ', backend.Addresses)}",
                (EndpointsTranslator.CacheVersion(view, target.Service), target.Subset, false),
                () => Endpoints(target.Name, EndpointsTranslator.OfBackend(view, target)));
        }

        var isDirect = CaptureTranslator.IsDialedDirectly(view.Config, target.Service);
        return sees is null || (EndpointsTranslator.Instances(view, target.Service) is var all && all.Any() && all.All(sees))
            ? _endpoints.Get(
                target.Name, (EndpointsTranslator.CacheVersion(view, target.Service), target.Subset, isDirect), () => Encode(null))
            : Encode(sees);

        // Keyed by content, so unchanged parts are not re-encoded and proxies with the same view share bytes.
        IReadOnlyList<EncodedResource> Encode(Func<ServiceInstance, bool>? filter)
        {
            var endpoints = EndpointsTranslator.Translate(view, target.Service, target.Subset, filter, isDirect, _endpointCache);
            if (endpoints.Count > EndpointParts.Undivided || endpoints.Any(EndpointsTranslator.IsHealthy))
                return Endpoints(target.Name, endpoints);
            var (part, reason) = (new EndpointPart(target.Name, endpoints, 0), EmptyReason.Of(view, target, filter));
            return [Get(ResourceType.Endpoints, target.Name, (part, reason), () => new Endpoints(part.ToWire()) { EmptyReason = reason })];
        }
    }

    /// <summary>Encodes the given endpoints, such as those of another datacenter.</summary>
    /// <param name="name">The cluster name.</param>
    /// <param name="endpoints">Default while they are not known.</param>
    internal IReadOnlyList<EncodedResource> Endpoints(string name, ImmutableArray<Endpoint> endpoints) => endpoints.IsDefault
        ? [new EncodedResource(ResourceType.Endpoints, name, EndpointsMapping.ToWire([])) { IsPlaceholder = true }]
        : Endpoints(name, (IReadOnlyList<Endpoint>)endpoints);

    private IReadOnlyList<EncodedResource> Endpoints(string name, IReadOnlyList<Endpoint> endpoints) =>
        [.. EndpointParts.Divide(name, endpoints).Select(part => Get(ResourceType.Endpoints, part.Name, part, part.ToWire))];

    internal EncodedResource Cluster(ClusterTarget target, TrustDomain domain, ClusterRules rules) => Get(ResourceType.Cluster, target.Name, (target, domain, rules), () =>
        ClusterMapping.ToWire(rules.Apply(new Cluster
        {
            Name = target.Name,
            Service = target.Service,
            Peer = target.Peer,
            Datacenter = target.Datacenter,
            Sni = target.ExternalSni
                ?? ServiceSni.ForService(target.Service, target.Datacenter, domain, target.IsWhole ? null : target.SubsetName),
            Identity = SpiffeId.ForService(domain, target.Datacenter, target.Service),
            Protocol = target.Protocol,
            ConnectTimeout = target.ConnectTimeout,
            Failover = target.Failover,
            AllowsAllRequests = target.AllowsAllRequests,
            BackendTls = target.BackendTls,
            VirtualAddress = target.VirtualAddress,
            ManualAddresses = [.. target.ManualAddresses.Select(IPEndPoint.Parse).Where(a => a.Port == 0).Select(a => a.Address)],
            ManualPorts = target.CapturesPorts ? target.ManualPorts() : [],
            UnmeshedPods = target is { CapturesPorts: false, PassthroughPods: { } pods } && target.ManualPorts() is [_, ..] ports
                ? new(ports, [.. pods])
                : null,
        })));

    internal EncodedResource Route(Route route) => Get(ResourceType.Route, route.Host, route.Cluster, () => RouteMapping.ToWire(route));

    internal EncodedResource Intentions(StateView view, string service, bool defaultAllow) =>
        Get(ResourceType.Intentions, service, IntentionsTranslator.CacheVersion(view, defaultAllow), () =>
            IntentionsTranslator.Translate(view, service, defaultAllow));

    internal EncodedResource TrustBundle(StateView view, TrustDomain domain, bool allowsTls12) =>
        Get(ResourceType.TrustBundle, domain.Name, (view.Ca!.Index, view.Peerings.RootsIndex, allowsTls12), () => TrustBundleMapping.ToWire(
            new TrustBundle(domain, [.. view.Ca.Roots.Select(root => root.Certificate)])
            {
                Peers = [.. view.Peerings.Bundles],
                AllowsTls12 = allowsTls12,
            }));

    private static int RecordsIn(StateView view) => view.Catalog.InstanceCount + view.Config.Count + view.Intentions.Count;

    private OutboundCache OutboundOf(StateView view) => _outbound is { } memo && memo.IsOf(view) ? memo : _outbound = new(view, this);

    private EncodedResource Get(ResourceType type, string name, object cacheVersion, Func<IMessage> make)
    {
        if (_entries.TryGetValue((type, name), out var entry) && entry.CacheVersion.Equals(cacheVersion))
        {
            return entry.Resource;
        }

        var made = new EncodedResource(type, name, make());
        var resource = entry?.Resource.Version == made.Version ? entry.Resource : made;
        if (_entries.Count >= MaxEntries)
        {
            _entries.Clear();
        }

        _entries[(type, name)] = new Entry(cacheVersion, resource);
        return resource;
    }

    private sealed record Entry(object CacheVersion, EncodedResource Resource);
}
