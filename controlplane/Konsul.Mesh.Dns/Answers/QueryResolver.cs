using System.Net;
using Konsul.Mesh.Dns.Configuration;
using Konsul.Mesh.Dns.Naming;
using Konsul.Mesh.Dns.Wire;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Queries;
using Konsul.Mesh.State.Rollouts;

namespace Konsul.Mesh.Dns.Answers;

/// <summary>Resolves a DNS name against the state. Thread-safe, and pure apart from indexes cached for the latest state.</summary>
internal sealed class QueryResolver
{
    private readonly DnsOptions _options;
    private readonly IDnsSources _sources;
    private readonly DnsZone[] _zones;
    private readonly ServiceTtls _ttls;
    private readonly CatalogNames _names = new();
    private readonly EndpointRecords _endpoints;

    public QueryResolver(DnsOptions options, IDnsSources sources)
    {
        (_options, _sources) = (options, sources);
        _zones = [.. options.Zones.Select(z => new DnsZone(z))];
        _ttls = new ServiceTtls(options.ServiceTtl);
        _endpoints = new EndpointRecords(options.NodeTtl, Follow);
    }

    /// <param name="name">In wire form, in lower case.</param>
    /// <returns>Null if the query must go to a recursor.</returns>
    public PreparedAnswer? Answer(StateView view, ReadOnlySpan<byte> name, RecordType type)
    {
        var authorizer = _sources.Authorizer;
        return Answer(view, authorizer, name, type, 0) is { } answer ? answer with { Authorizer = authorizer } : null;
    }

    private PreparedAnswer? Answer(StateView view, IAclAuthorizer authorizer, ReadOnlySpan<byte> name, RecordType type, int depth)
    {
        if (DnsZone.Of(name, _zones) is not { } zone)
            return AddressName.IsReverse(name) ? Reverse(view, authorizer, name, type) : null;
        if (SeesNothing(authorizer))
            return new PreparedAnswer(Answers.Answer.Refused, CacheVersion.Fixed);
        var labels = DomainName.Labels(name);
        if (labels is null)
            return new PreparedAnswer(Answers.Answer.NoName(zone), CacheVersion.Fixed);
        var parsed = NameParser.Parse(labels.AsSpan(0, labels.Length - zone.Text.AsSpan().Count('.') - 1), type);
        var lookup = new Lookup(view, type, zone, _options.Datacenter, authorizer) { Depth = depth };
        if (PeerOf(view, parsed) is { } peer)
            return AtPeer(lookup, parsed, peer) with { CacheVersion = Everything(lookup) };

        return IsLocal(parsed) ? Dispatch(lookup, parsed)
            : new PreparedAnswer(Answers.Answer.NoName(zone), CacheVersion.Fixed) { RemoteDatacenter = RemoteDatacenterOf(parsed) };
    }

    /// <summary>A token with no read access gets REFUSED instead of NXDOMAIN, so that the resolver tries another server.</summary>
    private static bool SeesNothing(IAclAuthorizer authorizer) =>
        !authorizer.AllowsAny(AclResource.Service, AclAccess.Read) && !authorizer.AllowsAny(AclResource.Node, AclAccess.Read);

    /// <summary>Whether the name refers to this datacenter's catalog.</summary>
    private bool IsLocal(in ParsedName name) => IsOr(name.Datacenter, _options.Datacenter) && IsInCatalog(name);

    /// <summary>As in Consul, api.virtual.PEER is short for api.virtual.PEER.peer. A datacenter of that name takes precedence.</summary>
    private string? PeerOf(StateView view, in ParsedName name) => name switch
    {
        { Peer: [_, ..] } when IsLocal(name with { Peer = null }) => name.Peer,
        { Kind: NameKind.Virtual, Peer: null, Datacenter: { } place }
            when !IsOr(place, _options.Datacenter) && !_sources.IsDatacenter(place) && view.Peerings.Find(place) is not null => place,
        _ => null,
    };

    private PreparedAnswer AtPeer(Lookup lookup, in ParsedName name, string peer)
    {
        var (view, lower) = (lookup.View, Qualified(name));
        var import = view.Peerings.Import(peer, lower)
            ?? view.Peerings.Imports(peer).FirstOrDefault(i => i.Name.Equals(lower, StringComparison.OrdinalIgnoreCase));
        lookup = lookup with
        {
            View = PeerCatalog.Of(view, peer, name.Kind == NameKind.Node ? null : import?.Name ?? ""),
            Datacenter = $"{peer}.peer",
        };
        return name.Kind switch
        {
            NameKind.Virtual when import is not null && lookup.SeesService(import.Name) =>
                new(OfAddresses(lookup, [VirtualServices.AddressOf(view, import)]), CacheVersion.Fixed),

            // A resolver of its own, because the name indexes of this one belong to the local catalog.
            NameKind.Service or NameKind.Node or NameKind.Address or NameKind.Branch =>
                new QueryResolver(_options, _sources).Dispatch(lookup, name),
            _ => new(Answers.Answer.NoName(lookup.Zone), CacheVersion.Fixed),
        };
    }

    /// <summary>There are no peers or partitions in a catalog, and only services have namespaces.</summary>
    private static bool IsInCatalog(in ParsedName name) =>
        (name.Kind is not (NameKind.Node or NameKind.Query or NameKind.Address) || IsOr(name.Namespace, Names.DefaultNamespace))
        && IsOr(name.Partition, Names.DefaultNamespace) && string.IsNullOrEmpty(name.Peer);

    private string? RemoteDatacenterOf(in ParsedName name) =>
        name.Datacenter is { Length: > 0 } there && IsInCatalog(name) && _sources.IsDatacenter(there) ? there : null;

    private static bool IsOr(string? given, string own) => string.IsNullOrEmpty(given) || given.Equals(own, StringComparison.OrdinalIgnoreCase);

    private PreparedAnswer Dispatch(Lookup lookup, in ParsedName name) => name.Kind switch
    {
        NameKind.Apex => Apex(lookup),
        NameKind.NameServer => new(OfAddresses(lookup, Servers(lookup).Select(n => Addresses.Parse(Addresses.Of(n, lookup.Type)))), Everything(lookup)),
        NameKind.Branch => new(Answers.Answer.NoData(lookup.Zone), CacheVersion.Fixed),
        NameKind.Service => Service(lookup, name),
        NameKind.Connect => Connect(lookup, Qualified(name)),
        NameKind.Ingress => Ingress(lookup, Qualified(name)),
        NameKind.Virtual => Virtual(lookup, Qualified(name)),
        NameKind.Node => Node(lookup, name.Name),
        NameKind.Query => Query(lookup, name.Name),
        NameKind.Address => new(OfAddresses(lookup, [AddressName.FromHex(name.Name)]), CacheVersion.Fixed),
        _ => new(Answers.Answer.NoName(lookup.Zone), CacheVersion.Fixed),
    };

    private static string Qualified(in ParsedName name) => CatalogName.Qualify(name.Namespace, name.Name);

    private PreparedAnswer Service(Lookup lookup, in ParsedName name)
    {
        if (_names.Service(lookup.View, Qualified(name)) is not { } service)
            return new(Answers.Answer.NoName(lookup.Zone), CacheVersion.Of(lookup.View, CacheVersionKind.Catalog));
        var (catalog, tag) = (lookup.View.Catalog, name.Tag);
        var instances = catalog.Instances(service);
        if (tag.Length > 0)
            instances = instances.Where(i => i.Tags.Any(t => t.Equals(tag, StringComparison.OrdinalIgnoreCase)));
        return OfInstances(
            lookup, instances, _ttls.Of(QualifiedName.NameOf(service)), CacheVersion.Of(lookup.View, CacheVersionKind.Service, service));
    }

    private PreparedAnswer Connect(Lookup lookup, string name)
    {
        var service = _names.Service(lookup.View, name) ?? name;
        var instances = lookup.View.Catalog.ConnectEndpoints(service).Where(_ => lookup.SeesService(service)).ToList();
        var stamp = CacheVersion.Of(lookup.View, instances.Count > 0 ? CacheVersionKind.Connect : CacheVersionKind.Catalog, service);
        return OfInstances(lookup, instances, _ttls.Of(QualifiedName.NameOf(service)), stamp);
    }

    private PreparedAnswer Ingress(Lookup lookup, string name)
    {
        var service = _names.Service(lookup.View, name) ?? name;
        return OfInstances(lookup, lookup.SeesService(service) ? _sources.IngressGateways(lookup.View, service) : [], _ttls.Of(QualifiedName.NameOf(service)), Everything(lookup));
    }

    private PreparedAnswer Virtual(Lookup lookup, string name)
    {
        var service = _names.Service(lookup.View, name) ?? name;
        return new(OfAddresses(lookup, [lookup.SeesService(service) ? _sources.VirtualAddress(lookup.View, service) : null]), Everything(lookup));
    }

    private PreparedAnswer Query(Lookup lookup, string name)
    {
        var local = _sources.Query(lookup.View, name);
        var prepared = new PreparedAnswer(Of(local), Everything(lookup));
        return local?.Failover is { } failover
            ? prepared with { RemoteDatacenter = "", Failover = async c => Of(await failover(c)) }
            : prepared;

        Answer Of(DnsQueryResult? result)
        {
            if (result is not { Endpoints: [var first, ..] })
                return Answers.Answer.NoName(lookup.Zone);
            var ttl = result.Ttl ?? _ttls.Of(QualifiedName.NameOf(first.Service.QualifiedName));
            return _endpoints.Answer(lookup with { Datacenter = result.Datacenter }, result.Endpoints, ttl, result.KeepOrder);
        }
    }

    private PreparedAnswer OfInstances(Lookup lookup, IEnumerable<ServiceInstance> instances, TimeSpan ttl, CacheVersion stamp)
    {
        var (endpoints, catalog) = (new List<DnsEndpoint>(), lookup.View.Catalog);
        foreach (var instance in instances.Where(lookup.Sees))
        {
            var status = catalog.StatusOf(instance.Node, instance.Id);
            if (status == CheckStatus.Critical || (_options.OnlyPassing && status != CheckStatus.Passing) || catalog.Node(instance.Node) is not { } node)
                continue;
            var weight = instance.WeightWhen(status);
            endpoints.Add(new DnsEndpoint(node, instance, Math.Clamp(weight, 0, ushort.MaxValue)));
        }

        // A DNS client cannot eject an address, so it gets silent instances only when there is no other. They may have crashed, so the
        // held ones follow them.
        var hasHeld = false;
        if (endpoints.Count == 0)
        {
            var visible = instances.Where(lookup.Sees).ToList();
            var withHeld = LastResort.Among(catalog, lookup.View.Rollouts, visible).ToList();
            hasHeld = withHeld.Count > 0;
            endpoints.AddRange((hasHeld ? withHeld : visible.FindAll(i => catalog.StandingOf(i) == Standing.Silent))
                .Select(i => new DnsEndpoint(catalog.Node(i.Node)!, i, Math.Clamp(i.WeightWhen(CheckStatus.Passing), 0, ushort.MaxValue))));
        }

        // A service without usable instances is NXDOMAIN.
        if (endpoints.Count == 0)
            return new(Answers.Answer.NoName(lookup.Zone), stamp);
        var answer = _endpoints.Answer(lookup, endpoints, ttl, keepOrder: hasHeld);

        // An in-zone CNAME target can change independently of the service.
        return new(answer, answer.Records.Any(r => r.Type == RecordType.Cname && r.TargetRecords.Length > 0) ? Everything(lookup) : stamp);
    }

    private PreparedAnswer Node(Lookup lookup, string name)
    {
        if (_names.Node(lookup.View, name) is not { } found || lookup.View.Catalog.Node(found) is not { } node || !lookup.SeesNode(found))
            return new(Answers.Answer.NoName(lookup.Zone), CacheVersion.Of(lookup.View, CacheVersionKind.Catalog));
        var records = _endpoints.OfAddress(lookup, Addresses.Of(node, lookup.Type), _options.NodeTtl);
        var texts = lookup.Type is RecordType.Txt or RecordType.Any || (_options.NodeMetaTxt && lookup.WantsAddress) ? Texts(node) : [];
        var within = lookup.Type is RecordType.Txt or RecordType.Any;
        var answer = new Answer
        {
            Zone = lookup.Zone,
            Records = within ? [.. records, .. texts] : records,
            Additional = within ? [] : texts,
        };
        var chased = records.Any(r => r.Type == RecordType.Cname);
        return new(answer, chased ? Everything(lookup) : CacheVersion.Of(lookup.View, CacheVersionKind.Node, found));
    }

    private AnswerRecord[] Texts(Node node) =>
    [
        .. node.Meta.Select(m => AnswerRecord.Text(
            m.Key.StartsWith("rfc1035-", StringComparison.OrdinalIgnoreCase) ? m.Value : $"{m.Key}={m.Value}", _options.NodeTtl)),
    ];

    private Answer OfAddresses(Lookup lookup, IEnumerable<IPAddress?> addresses)
    {
        var known = addresses.OfType<IPAddress>().ToList();
        if (known.Count == 0)
            return Answers.Answer.NoName(lookup.Zone);
        return new Answer
        {
            Zone = lookup.Zone,
            Records = lookup.WantsAddress ? [.. known.Where(lookup.Takes).Select(a => AnswerRecord.Address(a, _options.NodeTtl))] : [],
        };
    }

    private PreparedAnswer Apex(Lookup lookup)
    {
        if (lookup.Type is not (RecordType.Ns or RecordType.Soa or RecordType.Any))
            return new(Answers.Answer.NoData(lookup.Zone), CacheVersion.Fixed);
        AnswerRecord[] servers =
        [
            .. from node in Servers(lookup)
               let target = _endpoints.NodeName(lookup, node)
               where target is not null
               let led = Addresses.Parse(node.Address) is { } address ? AnswerRecord.Address(address, _options.NodeTtl, target) : null
               select AnswerRecord.Named(RecordType.Ns, target, _options.NodeTtl, led is null ? [] : [led]),
        ];
        var asked = lookup.Type != RecordType.Soa;
        var answer = new Answer
        {
            Zone = lookup.Zone,
            IsSoa = lookup.Type != RecordType.Ns,
            Records = asked ? servers : [],
            Authority = asked ? [] : servers,
        };
        return new(answer, Everything(lookup));
    }

    private IEnumerable<Node> Servers(Lookup lookup)
    {
        var (catalog, cluster) = (lookup.View.Catalog, lookup.View.Cluster);
        var names = cluster.Servers.Select(s => s.Name).DefaultIfEmpty(_options.NodeName);
        return names.Select(catalog.Node).OfType<Node>().Where(n => lookup.SeesNode(n.Name));
    }

    /// <summary>Reverse names that match no node or instance go to a recursor, if there is one.</summary>
    private PreparedAnswer? Reverse(StateView view, IAclAuthorizer authorizer, ReadOnlySpan<byte> name, RecordType type)
    {
        var address = AddressName.FromReverse(name);
        var targets = address is null ? [] : Targets(new Lookup(view, type, _zones[0], _options.Datacenter, authorizer), address);
        if (targets.Length == 0 && !_options.Recursors.IsEmpty)
            return null;
        if (SeesNothing(authorizer))
            return new(Answers.Answer.Refused, CacheVersion.Fixed);
        if (targets.Length == 0)
        {
            // Part of an address may have names below it.
            return address is null
                ? new(Answers.Answer.NoData(_zones[0]), CacheVersion.Fixed)
                : new(Answers.Answer.NoName(_zones[0]), CacheVersion.Of(view, CacheVersionKind.Catalog));
        }

        var asked = type is RecordType.Ptr or RecordType.Any;
        return new(new Answer { Zone = _zones[0], Records = asked ? targets : [] }, CacheVersion.Of(view, CacheVersionKind.Catalog));
    }

    private AnswerRecord[] Targets(Lookup lookup, IPAddress address)
    {
        var names = _names.NodesAt(lookup.View, address).Where(lookup.SeesNode).Select(n => $"{n}.node.{_options.Datacenter}.{_zones[0].Text}").ToList();
        if (names.Count == 0)
            names = [.. _names.ServicesAt(lookup.View, address).Where(lookup.SeesService).Select(ServiceName)];
        return [.. names.Select(DomainName.FromText).OfType<byte[]>().Select(n => AnswerRecord.Named(RecordType.Ptr, n, _options.NodeTtl))];
    }

    private string ServiceName(string qualified)
    {
        var (ns, name) = QualifiedName.Split(qualified);
        return NamespacedKey.IsDefault(ns) ? $"{name}.service.{_zones[0].Text}" : $"{name}.service.{ns}.ns.{_zones[0].Text}";
    }

    /// <summary>Resolves a CNAME target within the zones; null if it is outside them.</summary>
    private AnswerRecord[]? Follow(Lookup lookup, byte[] name)
    {
        if (DnsZone.Of(name, _zones) is null)
            return null;
        const int longest = 3;
        const int most = 8;
        if (lookup.Depth >= longest)
            return [];
        var type = lookup.Type == RecordType.Aaaa ? RecordType.Aaaa : RecordType.A;
        var answer = Answer(lookup.View, lookup.Authorizer, name, type, lookup.Depth + 1)?.Answer;
        return answer is null ? [] : [.. answer.Records.Take(answer.Single ? 1 : most).SelectMany(r => (IEnumerable<AnswerRecord>)[r.OwnedBy(name), .. r.TargetRecords])];
    }

    private static CacheVersion Everything(Lookup lookup) => CacheVersion.Of(lookup.View, CacheVersionKind.Everything);
}
