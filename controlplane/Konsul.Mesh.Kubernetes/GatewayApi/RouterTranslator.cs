using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using Konsul.Mesh.Formats.GatewayApi;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigEntries.Parts;

namespace Konsul.Mesh.Kubernetes.GatewayApi;

/// <summary>A route and the ports that its valid backend references resolve to.</summary>
internal sealed record ResolvedRoute(string Name, RouteSpec Spec, IReadOnlyDictionary<RouteSpec.Reference, ServicePort> Backends)
{
    /// <summary>Where the Secrets of its filters are. It is set for the routes of Gateways and consumers.</summary>
    public string Namespace { get; init; } = "";
}

/// <summary>
/// Translates the routes of one Service port to a router. A rule with several backends gets a splitter under a name of its own, so each
/// rule has its own weights and a backend's own routes do not apply.
/// </summary>
internal static class RouterTranslator
{
    /// <param name="routes">Of one kind, oldest first.</param>
    public static (ServiceRouter Router, IReadOnlyList<ServiceSplitter> Splitters) Translate(
        ServicePort parent, IReadOnlyList<ResolvedRoute> routes)
    {
        var splitters = new Dictionary<string, ServiceSplitter>();
        var matches = new List<(RouteSpec.Match Match, RouteSpec.Filters Filters, ServiceRoute Action)>();
        foreach (var route in routes)
        {
            foreach (var rule in route.Spec.Rules)
            {
                var action = ActionOf(parent, route, rule, splitters);
                matches.AddRange(rule.Matches.Select(match => (match, rule.Filters, action)));
            }
        }

        // The sort is stable, so ties go to the older route and then to the earlier rule.
        var ordered = matches.OrderByDescending(m => m.Match.Precedence)
            .SelectMany(m => RuleExpansion.Expand(m.Match.Http, m.Filters, m.Action));

        // gRPC clients read 404 as UNIMPLEMENTED.
        var rest = RuleTranslator.Respond(404, "no route matches the request");
        var router = new ServiceRouter { Name = parent.Service, Routes = [.. ordered, rest] };
        return (router, [.. splitters.Values]);
    }

    private static ServiceRoute ActionOf(
        ServicePort parent, ResolvedRoute route, RouteSpec.Rule rule, Dictionary<string, ServiceSplitter> splitters)
    {
        var (action, splits) = RuleTranslator.Translate(route, rule, parent.Port);
        if (action.Destination is not { } destination)
            return action;

        var target = splits[0];
        if (splits.Length > 1)
        {
            target = new ServiceSplit { Service = SplitterName(parent, route, rule, splits) };
            splitters.TryAdd(target.Service, new ServiceSplitter { Name = target.Service, Splits = splits });
        }

        return action with
        {
            Destination = destination with
            {
                Service = target.Service,
                RequestHeaders = HeaderModifiers.Join(destination.RequestHeaders, target.RequestHeaders),
                ResponseHeaders = HeaderModifiers.Join(destination.ResponseHeaders, target.ResponseHeaders),
            },
        };
    }

    /// <summary>Stable across changes of weight, which take one write. Any other change swaps splitters through the router.</summary>
    private static string SplitterName(ServicePort parent, ResolvedRoute route, RouteSpec.Rule rule, IEnumerable<ServiceSplit> splits)
    {
        var matches = ConfigEntryWriter.ToBytes(
            new ServiceRouter { Routes = [.. rule.Matches.Select(m => new ServiceRoute { Match = new() { Http = m.Http } })] });
        var identity = Encoding.UTF8.GetBytes(string.Join(' ', [parent.Service, route.Name, .. splits.Select(s => s.Service)]));
        var (ns, name) = QualifiedName.Split(parent.Service);
        var digest = Convert.ToHexStringLower(SHA256.HashData([.. identity, .. matches]), 0, 6);
        return QualifiedName.Of(ns, $"{name[..Math.Min(name.Length, 100)]}.route-{digest}");
    }
}
