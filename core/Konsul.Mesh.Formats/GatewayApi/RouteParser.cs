using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Headers;
using Konsul.Mesh.Model.Text;
using static Konsul.Mesh.Formats.GatewayApi.RouteSpec;

namespace Konsul.Mesh.Formats.GatewayApi;

/// <summary>Reads an HTTPRoute or GRPCRoute and rejects what the proxies cannot do.</summary>
public sealed partial class RouteParser
{
    public const string Group = "gateway.networking.k8s.io";

    private const int MaxWeight = 1_000_000;

    private readonly bool _grpc;
    private readonly string _namespace;
    private readonly FilterParser _filters;

    /// <summary>One router route per field, so that an error from the config entry rules can be traced to its field.</summary>
    private readonly List<(string Field, ServiceRoute Route)> _probes = [];

    private RouteParser(bool grpc, string ns, bool isForGateway = false)
    {
        (_grpc, _namespace) = (grpc, ns);
        _filters = new FilterParser(grpc, ns, isForGateway, (field, route) => _probes.Add((field.Path, route)));
    }

    /// <exception cref="SpecException">Names the first field that is invalid or not supported.</exception>
    public static RouteSpec Parse(bool grpc, string ns, JsonObject? spec) => new RouteParser(grpc, ns).Parse(spec);

    /// <summary>
    /// Reads a route for a Gateway. An invalid rule keeps its matches and has no backends, so that its requests fail and do not go to a
    /// wider rule without its filters.
    /// </summary>
    /// <exception cref="SpecException">No rule is valid, or the error is outside the rules.</exception>
    public static RouteSpec ParseForGateway(bool grpc, string ns, JsonObject? json)
    {
        var (parser, spec) = (new RouteParser(grpc, ns, isForGateway: true), SpecOf(json));
        var hostnames = HostnamesOf(spec);
        var (rules, errors, hasValid) = (new List<Rule>(), new List<SpecException>(), false);
        foreach (var rule in parser.RulesOf(spec))
        {
            if (TryAdd(() => parser.ParseRule(rule)))
                hasValid = true;
            else
                TryAdd(() => new Rule(parser.ParseMatches(rule), [], new(), new()));
        }

        return hasValid || errors.Count == 0
            ? new RouteSpec(grpc, [], rules) { Hostnames = hostnames, InvalidRule = errors.FirstOrDefault()?.Problem }
            : throw errors[0];

        bool TryAdd(Func<Rule> parse)
        {
            try
            {
                parser._probes.Clear();
                var rule = parse();
                parser.CheckProbes();
                rules.Add(rule);
                return true;
            }
            catch (SpecException e)
            {
                errors.Add(e);
                return false;
            }
        }
    }

    /// <summary>Reads a TLSRoute or a TCPRoute.</summary>
    /// <exception cref="SpecException">Names the first field that is invalid or not supported.</exception>
    public static RouteSpec ParseForConnections(string ns, JsonObject? json)
    {
        var (parser, spec) = (new RouteParser(grpc: false, ns), SpecOf(json));
        if (spec["rules"].Items is not [var rule])
            throw spec["rules"].Error("must have exactly one rule, because a connection has nothing to match");
        foreach (var backend in rule.Only("name", "backendRefs")["backendRefs"].Items)
            backend.Only("group", "kind", "namespace", "name", "port", "weight");
        return new RouteSpec(false, [], [parser.ParseRule(rule)]) { Hostnames = HostnamesOf(spec), RoutesConnections = true };
    }

    private static List<string> HostnamesOf(SpecNode spec) => spec["hostnames"].Items
        .Select(host => HostPatterns.IsValid(host.Required) ? host.Required : throw host.Error("must be a host name")).ToList();

    private static SpecNode SpecOf(JsonObject? json) =>
        new SpecNode(json, "spec").Only("parentRefs", "hostnames", "rules", "useDefaultGateways");

    private IReadOnlyList<SpecNode> RulesOf(SpecNode spec) =>
        spec["rules"].IsSet || _grpc ? spec["rules"].Items : [new SpecNode(null, "spec.rules[0]")];

    private RouteSpec Parse(JsonObject? json)
    {
        var (spec, ours) = (SpecOf(json), ServiceParents(json));
        var parents = spec["parentRefs"].Items.Where(p => ours.Contains(p.Json)).Select(ParseParent);
        var route = new RouteSpec(_grpc, [.. parents], [.. RulesOf(spec).Select(ParseRule)]);
        CheckProbes();
        return route;
    }

    private Parent ParseParent(SpecNode parent)
    {
        parent.Only("group", "kind", "namespace", "name", "port", "sectionName");
        if (parent["group"].Text is null or Group)
            throw parent["group"].Error("must be \"\" for a Service");
        var ns = parent["namespace"].Text ?? _namespace;
        return new Parent(parent.Path, ns, parent["name"].Required, parent["port"].Number(1, 65535), parent["sectionName"].Text);
    }

    private Rule ParseRule(SpecNode rule)
    {
        string[] common = ["name", "matches", "filters", "backendRefs"];
        rule.Only(_grpc ? common : [.. common, "timeouts", "retry"]);
        var matches = ParseMatches(rule);
        var filters = _filters.Parse(rule["filters"], matches);
        var backends = new List<Backend>();
        foreach (var node in rule["backendRefs"].Items)
        {
            if (filters.Redirect is not null)
                throw new SpecException(node.Path, "cannot be combined with a RequestRedirect filter", FilterParser.Incompatible);
            node.Only("group", "kind", "namespace", "name", "port", "weight", "filters");
            var weight = node["weight"].Number(0, MaxWeight) ?? 1;
            var backend = new Backend(Reference.Parse(node, _namespace), weight, _filters.Parse(node["filters"], null));
            var same = backends.FindIndex(b => b.Target with { Field = node.Path } == backend.Target);
            if (same < 0)
                backends.Add(backend);
            else if (backends[same].Filters == backend.Filters)
                backends[same] = backends[same] with { Weight = backends[same].Weight + backend.Weight };
            else
                throw node.Error("the same backend cannot be listed twice with filters");
        }

        return new Rule(matches, backends, filters, ParsePolicy(rule));
    }

    private List<RouteSpec.Match> ParseMatches(SpecNode rule) =>
    [
        .. rule["matches"].Items.DefaultIfEmpty(new(null, $"{rule.Path}.matches"))
            .Select(m => _grpc ? ParseGrpcMatch(m) : ParseHttpMatch(m)),
    ];

    private static ServiceRouteDestination ParsePolicy(SpecNode rule)
    {
        var timeouts = rule["timeouts"].Only("request", "backendRequest");
        var (request, backend) = (timeouts["request"].Duration(), timeouts["backendRequest"].Duration());
        if (request > TimeSpan.Zero && backend > request)
            throw timeouts["backendRequest"].Error("must not be longer than the request timeout");
        var retry = rule["retry"].Only("attempts", "codes", "backoff");
        var attempts = retry["attempts"].Number(0, 1000) ?? (retry.IsSet ? 1 : 0);

        // Without retries there is one backend request, and RequestTimeout also covers its response body.
        return attempts == 0 ? new() { RequestTimeout = backend > TimeSpan.Zero ? backend : request } : new()
        {
            RequestTimeout = request,
            PerTryTimeout = backend,
            NumRetries = attempts,
            RetryBackoff = retry["backoff"].Duration(),
            RetryOn = ["connect-failure", "reset"],
            RetryOnStatusCodes = [.. retry["codes"].Items.Select(code => code.Number(400, 599) ?? throw code.Error("is required"))],
        };
    }

    private RouteSpec.Match ParseHttpMatch(SpecNode node)
    {
        var path = node.Only("path", "headers", "queryParams", "method")["path"].Only("type", "value");
        var value = path["value"].IsSet ? path["value"].Required : "/";
        var (rank, match) = path["type"].OneOf("PathPrefix", "Exact", "RegularExpression") switch
        {
            "Exact" => (2, new ServiceRouteHttpMatch { PathExact = value }),
            "RegularExpression" => (1, new ServiceRouteHttpMatch { PathRegex = value }),
            _ => (0, new ServiceRouteHttpMatch { PathPrefix = value.TrimEnd('/') + "/" }),
        };
        Probe(path["value"], match);
        var method = node["method"];
        match = match with
        {
            Methods = method.IsSet ? Probe(method, new() { Methods = [method.Required] }).Methods : [],
            Header = ParseHeaderMatches(node),
            QueryParam = [.. Pairs(node["queryParams"], StringComparer.Ordinal).SelectMany(
                p => Probe(p.Node, new() { QueryParam = [new() { Name = p.Name, Exact = p.Exact, Regex = p.Regex }] }).QueryParam)],
        };
        return new(match, (rank, match.PathPrefix.Length, match.Methods.Length, match.Header.Length, match.QueryParam.Length));
    }

    private RouteSpec.Match ParseGrpcMatch(SpecNode node)
    {
        var call = node.Only("method", "headers")["method"].Only("type", "service", "method");
        var (service, method) = (call["service"].Text ?? "", call["method"].Text ?? "");
        var exact = call["type"].OneOf("Exact", "RegularExpression") == "Exact";
        var match = (exact, service, method) switch
        {
            (_, "", "") => new ServiceRouteHttpMatch(),
            (true, _, "") => new() { PathPrefix = $"/{service.TrimStart('.')}/" },
            (true, not "", _) => new() { PathExact = $"/{service.TrimStart('.')}/{method}" },
            _ => new() { PathRegex = $"/{Element(service)}/{Element(exact ? Regex.Escape(method) : method)}" },
        };
        match = Probe(call, match) with { Header = ParseHeaderMatches(node) };
        return new(match, (service.Length, method.Length, match.Header.Length, 0, 0));

        static string Element(string pattern) => pattern.Length == 0 ? "[^/]+" : $"(?:{Anchors().Replace(pattern, "")})";
    }

    private ImmutableArray<HeaderMatch> ParseHeaderMatches(SpecNode match) =>
    [
        .. Pairs(match["headers"], StringComparer.OrdinalIgnoreCase)
            .SelectMany(p => Probe(p.Node, new() { Header = [new() { Name = p.Name, Exact = p.Exact, Regex = p.Regex }] }).Header),
    ];

    /// <summary>Only the first match on each name counts.</summary>
    private static IEnumerable<(SpecNode Node, string Name, string Exact, string Regex)> Pairs(SpecNode list, StringComparer names) =>
        list.Items.DistinctBy(item => item["name"].Required, names).Select(item =>
            item.Only("type", "name", "value")["type"].OneOf("Exact", "RegularExpression") == "Exact"
                ? (item, item["name"].Required, item["value"].Required, "")
                : (item, item["name"].Required, "", item["value"].Required));

    private ServiceRouteHttpMatch Probe(SpecNode field, ServiceRouteHttpMatch match)
    {
        _probes.Add((field.Path, new() { Match = new() { Http = match } }));
        return match;
    }

    private void CheckProbes()
    {
        try
        {
            ConfigEntryReader.ReadNew(
                ConfigEntryWriter.ToBytes(new ServiceRouter { Name = "route", Routes = [.. _probes.Select(p => p.Route)] }));
        }
        catch (ConfigEntryException e)
        {
            var field = EntryPath().Match(e.Path) is { Success: true } path
                ? _probes[int.Parse(path.Groups[1].Value, CultureInfo.InvariantCulture)].Field
                : "spec.rules";
            throw new SpecException(field, EntryPath().Replace(e.Message, ""));
        }
    }

    [GeneratedRegex(@"\ARoutes\[(\d+)\]\S* ?")]
    private static partial Regex EntryPath();

    [GeneratedRegex(@"\A\^|(?<!\\)\$\z")]
    private static partial Regex Anchors();
}
