using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Contracts.Traffic;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Egress;

namespace Konsul.Mesh.Server.Features.Traffic;

/// <summary>A graph of services with a limited number of nodes. Beyond the limit, nodes are namespaces or ranges of names.</summary>
internal sealed class TrafficMap
{
    private const string NamespacePrefix = "ns:";
    private const string RangePrefix = "range:";
    private const string External = "(external)";
    private const int MaxRanges = 50;
    private const int MaxHosts = 20;
    private const int EdgesPerNode = 4;

    private static readonly Comparer<string> ByNamespace = Comparer<string>.Create((a, b) =>
    {
        var order = NamespaceOf(a).SequenceCompareTo(NamespaceOf(b));
        return order != 0 ? order : string.CompareOrdinal(a, b);
    });

    private readonly TrafficScope _scope;
    private readonly List<TrafficEdge> _edges;
    private readonly List<Node> _nodes;
    private readonly int _services;
    private readonly int _limit;

    /// <summary>The services of the open group; null without one.</summary>
    private readonly HashSet<string>? _inside;

    /// <param name="scope">Its <see cref="TrafficScope.Service"/> is the focus, which is never grouped.</param>
    /// <param name="edges">Those in scope.</param>
    /// <param name="group">The ID of a group to open; empty for none.</param>
    /// <param name="limit">The maximum number of nodes; at least 4.</param>
    public TrafficMap(TrafficScope scope, List<TrafficEdge> edges, string group, int limit)
    {
        (_scope, _edges, _limit) = (scope, edges, limit);
        List<string> all = [.. scope.Listed.Union(edges.SelectMany(e => new[] { e.Source, e.Destination })).Order(ByNamespace)];
        all.RemoveAll(ExternalHost.IsAuthority);
        _services = all.Count(s => s.Length > 0);
        _nodes = scope.Service is { } focus && all.Remove(focus) ? [Node.Of(focus)] : [];
        var isMember = group.Length == 0 ? _ => true : MembersOf(group);
        _nodes.AddRange(Hosts(edges.Where(e => e.IsPassthrough && isMember(e.Source)), Math.Min(MaxHosts, limit / 4)));
        limit -= _nodes.Count;
        if (group.Length == 0)
        {
            _nodes.AddRange(Partition(all, limit));
            return;
        }

        // An open group is shown with its neighbors' groups.
        var members = all.FindAll(isMember);
        if (members.Count == 0)
            throw ApiException.NotFound($"Group \"{DisplayText.Of(group)}\" has no services");
        var inside = _inside = [.. members];
        var neighbors = edges.Where(IsShown).SelectMany(e => new[] { e.Source, e.Destination }).ToHashSet();
        var around = Partition(all, limit)
            .SelectMany(n => n.Services.Exists(inside.Contains) ? Siblings(n) : [n])
            .Where(n => n.Services.Exists(neighbors.Contains)).Take(limit / 2).ToList();
        _nodes.AddRange([.. Partition(members, limit - around.Count), .. around]);

        // The rest of the group that holds the open one, on either side of it so that no range overlaps it.
        IEnumerable<Node> Siblings(Node parent) => parent.Services.Where(s => !inside.Contains(s))
            .GroupBy(s => ByNamespace.Compare(s, members[0]) < 0).SelectMany(side => Ranges([.. side], MaxRanges / 2));
    }

    /// <param name="received">The edges as their destinations report them, for the figures of the nodes.</param>
    public ServiceMap ToServiceMap(TrafficWindow window, List<TrafficEdge> received)
    {
        var nodeOf = _nodes.SelectMany(n => n.Services.Select(s => (Service: s, n.Id))).ToDictionary(n => n.Service, n => n.Id);

        // A destination outside this mesh reports nothing, so its callers' figures stand in.
        var leaving = _edges.Where(edge => edge.IsPassthrough || PeeredName.IsPeered(edge.Destination));
        var inbound = received.Concat(leaving).ToLookup(edge => nodeOf.GetValueOrDefault(edge.Destination));

        var (edges, withoutNode) = Connect(nodeOf);
        var kept = edges.OrderByDescending(edge => edge.Stats.Errors + edge.Stats.Denied > 0)
            .ThenByDescending(edge => edge.Stats.Requests + edge.Stats.Connections)
            .Take(_limit * EdgesPerNode)
            .OrderBy(edge => edge.Source, StringComparer.Ordinal)
            .ThenBy(edge => edge.Destination, StringComparer.Ordinal)
            .ToList();
        return new ServiceMap
        {
            Window = window.ToObservedWindow(),
            Aggregated = _nodes.Exists(node => node.IsGroup),
            TotalServices = _services,
            Nodes = _nodes.ConvertAll(node => Describe(node, inbound[node.Id])),
            Edges = kept,
            OmittedEdges = withoutNode + edges.Count - kept.Count,
        };
    }

    private static string KindOf(Node node, CatalogService first)
    {
        if (node.IsGroup)
            return MapNodeKind.Group;
        if (first.IsGateway)
            return MapNodeKind.Gateway;
        return node.IsExternal || PeeredName.IsPeered(node.Id) ? MapNodeKind.External : MapNodeKind.Service;
    }

    /// <summary>The health that all known services share, or a warning if they differ.</summary>
    private static string HealthOf(List<CatalogService> services)
    {
        var unknown = CatalogService.Unknown.Health;
        var known = services.Select(service => service.Health).Where(health => health != unknown).Distinct().ToList();
        return known.Count > 1 ? "warning" : known.FirstOrDefault(unknown);
    }

    private static ReadOnlySpan<char> NamespaceOf(string service) =>
        service.IndexOf(QualifiedName.Separator, StringComparison.Ordinal) is > 0 and var at
            ? service.AsSpan(0, at)
            : Names.DefaultNamespace;

    private static Predicate<string> MembersOf(string group)
    {
        if (group.StartsWith(NamespacePrefix, StringComparison.Ordinal) && group[NamespacePrefix.Length..] is var ns)
            return s => NamespaceOf(s).SequenceEqual(ns);
        return group.StartsWith(RangePrefix, StringComparison.Ordinal) && group[RangePrefix.Length..].Split('|', 2) is [var first, var last]
            ? s => ByNamespace.Compare(first, s) <= 0 && ByNamespace.Compare(s, last) <= 0
            : throw TrafficQuery.Invalid("group", group, "is not the ID of a group");
    }

    /// <summary>At most <paramref name="limit"/> nodes for sorted services.</summary>
    private static List<Node> Partition(List<string> services, int limit)
    {
        if (services.Count <= limit)
            return services.ConvertAll(Node.Of);
        var namespaces = services.GroupBy(QualifiedName.NamespaceOf).ToList();
        return namespaces.Count > 1 && namespaces.Count <= limit
            ? namespaces.ConvertAll(ns => Node.Group(NamespacePrefix + ns.Key, ns.Key, [.. ns]))
            : Ranges(services, limit);
    }

    /// <summary>The busiest hosts outside the mesh, and one node for the others.</summary>
    private static IEnumerable<Node> Hosts(IEnumerable<TrafficEdge> edges, int limit)
    {
        var hosts = edges.GroupBy(e => e.Destination).OrderByDescending(g => g.Sum(e => e.Stats.Connections))
            .ThenBy(g => g.Key, StringComparer.Ordinal).Select(g => g.Key).ToList();
        var named = hosts.Where(host => host != ExternalHost.Overflow).Take(hosts.Count > limit ? limit - 1 : limit).ToList();
        return named.Select(Node.Of).Append(new(ExternalHost.Overflow, "other hosts", [.. hosts.Except(named)]))
            .Where(node => node.Services.Count > 0);
    }

    private static List<Node> Ranges(List<string> services, int limit)
    {
        var ranges = Math.Min(limit, Math.Min(MaxRanges, (int)Math.Ceiling(Math.Sqrt(services.Count))));
        return [.. services.Chunk((services.Count + ranges - 1) / ranges)
            .Select(r => Node.Group($"{RangePrefix}{r[0]}|{r[^1]}", $"{Node.Of(r[0]).Id} – {r[^1]}", [.. r]))];
    }

    /// <summary>Adds up the calls between each pair of nodes. Also counts the pairs of which one end has no node.</summary>
    private (List<MapEdge> Edges, int WithoutNode) Connect(Dictionary<string, string> nodeOf)
    {
        var edges = new List<MapEdge>();
        var withoutNode = 0;
        var pairs = _edges.Where(IsShown).GroupBy(e => (nodeOf.GetValueOrDefault(e.Source), nodeOf.GetValueOrDefault(e.Destination)));
        foreach (var calls in pairs)
        {
            var (source, destination) = calls.Key;

            // A service that calls itself has a loop, but the calls within a group do not give it one.
            if (source == destination && source != calls.First().Source)
                continue;
            if (source is null || destination is null)
                withoutNode++;
            else
                edges.Add(new MapEdge { Source = source, Destination = destination, Stats = TrafficStats.Sum(calls).ToCallStats() });
        }

        return (edges, withoutNode);
    }

    private MapNode Describe(Node node, IEnumerable<TrafficEdge> inbound)
    {
        var services = node.Services.ConvertAll(_scope.Describe);

        // The services are sorted by namespace, so the first and the last tell whether there is only one.
        var firstNamespace = QualifiedName.NamespaceOf(node.Services[0]);
        var isInOneNamespace = !node.IsExternal && firstNamespace == QualifiedName.NamespaceOf(node.Services[^1]);
        return new MapNode
        {
            Id = node.Id,
            Label = node.Label,
            Kind = KindOf(node, services[0]),
            Namespace = isInOneNamespace ? firstNamespace : "",
            Services = node.Services.Count,
            Health = HealthOf(services),
            Stats = TrafficStats.Sum(inbound).ToCallStats(),
        };
    }

    private bool IsShown(TrafficEdge edge) => _inside is null || _inside.Contains(edge.Source) || _inside.Contains(edge.Destination);

    private sealed record Node(string Id, string Label, List<string> Services)
    {
        public bool IsExternal => Id == External || ExternalHost.IsAuthority(Services[0]);

        public bool IsGroup => Services.Count > 1 && !IsExternal;

        public static Node Of(string service) =>
            service.Length == 0 ? new(External, "outside the mesh", [service]) : new(service, QualifiedName.NameOf(service), [service]);

        public static Node Group(string id, string label, List<string> services) =>
            services is [var only] ? Of(only) : new(id, label, services);
    }
}
