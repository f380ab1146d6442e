using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigEntries.Parts;

namespace Konsul.Mesh.Model.Chains;

/// <summary>
/// Compiles config entries into a discovery chain. Pure, and always terminates with a chain or an error.
/// <list type="number">
/// <item>the router of the service, if any; each of its routes leads to a splitter or a resolver</item>
/// <item>the splitter, if any; nested splitters are flattened into it</item>
/// <item>resolvers: redirects and default subsets are followed to the target, then its failovers are looked up, one level deep</item>
/// <item>all services must share one protocol, which must be HTTP-like if there is a router or a splitter</item>
/// <item>unreachable nodes are dropped; targets stay, since failovers name them</item>
/// </list>
/// </summary>
public sealed class ChainCompiler
{
    /// <summary>Caps the flattened splits, since nested splitters multiply.</summary>
    private const int MaxSplits = 1000;

    /// <summary>Maximum nesting of splitters.</summary>
    private const int MaxDepth = 64;

    private readonly IConfigEntrySet _entries;
    private readonly ChainRequest _request;
    private readonly ChainGraph _graph = new();
    private readonly TargetResolver _resolver;
    private readonly List<string> _splitting = [];
    private string _protocol = "";
    private bool _advanced;
    private bool _plain;

    private ChainCompiler(IConfigEntrySet entries, ChainRequest request)
    {
        _entries = entries;
        _request = request;
        _resolver = new TargetResolver(entries, request, _graph, RecordProtocol);
    }

    /// <exception cref="ChainException">The entries contradict each other.</exception>
    public static DiscoveryChain Compile(IConfigEntrySet entries, ChainRequest request) => new ChainCompiler(entries, request).Compile();

    private DiscoveryChain Compile()
    {
        var service = _request.Service;

        // Routes do not apply to a TCP caller.
        _plain = _request.OverrideProtocol.Length > 0 && !ConfigEntrySets.IsHttpLike(_request.OverrideProtocol);
        RecordProtocol(service);
        var start = !_plain && !_request.SkipsRouter && _entries.Router(service) is { } router
            ? Route(router)
            : SplitOrResolve(TargetOf(service));
        if (_advanced && !ConfigEntrySets.IsHttpLike(_protocol))
        {
            throw new ChainException(
                $"discovery chain \"{service}\" uses a protocol \"{_protocol}\" that does not permit advanced routing or splitting behavior"
                + ConfigEntrySets.ProtocolHint(service));
        }

        _graph.DropUnused(start);
        var overridden = _request.OverrideProtocol.Length > 0 && _request.OverrideProtocol != _protocol;
        return new DiscoveryChain
        {
            ServiceName = service,
            Datacenter = _request.Datacenter,
            CustomizationHash = Customization(overridden),
            IsDefault = IsDefault(start),
            Protocol = overridden ? _request.OverrideProtocol : _protocol,
            StartNode = start.Key,
            Nodes = _graph.Nodes.ToImmutableSortedDictionary(StringComparer.Ordinal),
            Targets = _graph.Targets.ToImmutableSortedDictionary(StringComparer.Ordinal),
        };
    }

    /// <summary>Whether no config entry has shaped the chain.</summary>
    private bool IsDefault(ChainNode start)
    {
        if (_graph.Nodes.Count != 1 || start is not ResolverNode { IsDefault: true } only)
            return false;
        var target = _graph.Targets[only.Target];
        return target.Service == _request.Service && target.ServiceSubset.Length == 0;
    }

    private RouterNode Route(ServiceRouter router)
    {
        _advanced = true;
        var routes = ImmutableArray.CreateBuilder<ChainRoute>(router.Routes.Length + 1);
        foreach (var route in router.Routes)
        {
            if (route.Redirect is not null || route.Response is not null)
            {
                routes.Add(new ChainRoute(route, ""));
                continue;
            }

            var service = OwnOr(router.Name, route.Destination?.Service);
            ImmutableArray<string> mirrors = [.. route.AllMirrors().Select(copy => Next(copy.Service, copy.ServiceSubset).Key)];
            routes.Add(new ChainRoute(route, Next(service, route.Destination?.ServiceSubset ?? "").Key) { MirrorNodes = mirrors });
        }

        var rest = new ServiceRoute
        {
            Match = new ServiceRouteMatch { Http = new ServiceRouteHttpMatch { PathPrefix = "/" } },
            Destination = new ServiceRouteDestination { Service = router.Name },
        };
        routes.Add(new ChainRoute(rest, Next(router.Name, "").Key));
        return _graph.Add(new RouterNode(ChainTarget.IdOf(router.Name), routes.DrainToImmutable()));
    }

    private ChainNode Next(string service, string subset) => subset.Length > 0
        ? _resolver.Resolve(TargetOf(service) with { ServiceSubset = subset })
        : SplitOrResolve(TargetOf(service));

    private ChainNode SplitOrResolve(ChainTarget target)
    {
        if (target.Peer.Length > 0)
        {
            return _resolver.Resolve(target);
        }

        RecordProtocol(target.Service);
        if (_plain || _entries.Splitter(target.Service) is not { } splitter)
        {
            return _resolver.Resolve(target);
        }

        var key = $"splitter:{ChainTarget.IdOf(splitter.Name)}";
        return _graph.Nodes.TryGetValue(key, out var known) ? known : Split(splitter);
    }

    private SplitterNode Split(ServiceSplitter splitter)
    {
        _advanced = true;
        if (_splitting.Contains(splitter.Name))
        {
            throw new ChainException($"detected circular reference: [{string.Join(", ", _splitting.Append(splitter.Name))}]");
        }

        if (_splitting.Count == MaxDepth)
        {
            throw new ChainException($"service-splitter \"{_splitting[0]}\" nests more than {MaxDepth} splitters");
        }

        _splitting.Add(splitter.Name);
        var splits = ImmutableArray.CreateBuilder<ChainSplit>(splitter.Splits.Length);
        foreach (var split in splitter.Splits)
        {
            var service = OwnOr(splitter.Name, split.Service);
            var next = service == splitter.Name
                ? _resolver.Resolve(TargetOf(service) with { ServiceSubset = split.ServiceSubset })
                : Next(service, split.ServiceSubset);
            if (next is SplitterNode inner)
            {
                splits.AddRange(inner.Splits.Select(s => new ChainSplit(Merge(split, s.Definition), split.Weight * s.Weight / 100, s.NextNode)));
            }
            else
            {
                splits.Add(new ChainSplit(split, split.Weight, next.Key));
            }

            if (splits.Count > MaxSplits)
            {
                throw new ChainException($"service-splitter \"{splitter.Name}\" expands to more than {MaxSplits} splits");
            }
        }

        _splitting.RemoveAt(_splitting.Count - 1);
        return _graph.Add(new SplitterNode(ChainTarget.IdOf(splitter.Name), splits.DrainToImmutable()));
    }

    /// <summary>The inner split with the outer one's header edits: where both edit a header, the inner one, which is nearer, wins.</summary>
    private static ServiceSplit Merge(ServiceSplit outer, ServiceSplit inner) => inner with
    {
        RequestHeaders = HeaderModifiers.Join(outer.RequestHeaders, inner.RequestHeaders),
        ResponseHeaders = HeaderModifiers.Join(outer.ResponseHeaders, inner.ResponseHeaders),
    };

    /// <summary>Notes the protocol of a service that the chain touches.</summary>
    private void RecordProtocol(string service)
    {
        var protocol = _entries.ProtocolOf(service);
        if (_protocol.Length == 0)
        {
            _protocol = protocol;
        }
        else if (_protocol != protocol)
        {
            throw new ChainException(
                $"discovery chain \"{_request.Service}\" uses inconsistent protocols; "
                + $"service \"{service}\" has \"{protocol}\" which is not \"{_protocol}\"")
            {
                IsProtocolMismatch = true,
            };
        }
    }

    private string Customization(bool protocol)
    {
        var text = $"{(protocol ? _request.OverrideProtocol : "")}|{_request.OverrideConnectTimeout.Ticks}|{_request.OverrideMeshGateway}";
        return text == "|0|" ? "" : Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)).AsSpan(0, 4));
    }

    private ChainTarget TargetOf(string service) =>
        new() { Service = PeeredName.ServiceOf(service), Peer = PeeredName.PeerOf(service), Datacenter = _request.Datacenter };

    private static string OwnOr(string own, string? given) => string.IsNullOrEmpty(given) ? own : given;
}
