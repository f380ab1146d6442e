using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using Konsul.Mesh.Formats.GatewayApi;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigEntries.Parts;

namespace Konsul.Mesh.Kubernetes.GatewayApi;

/// <summary>A route and the ports that its valid backend references resolve to.</summary>
internal sealed record ResolvedRoute(string Name, RouteSpec Spec, IReadOnlyDictionary<RouteSpec.Reference, ServicePort> Backends);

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
                var action = rule.Filters.Redirect is { } redirect
                    ? new ServiceRoute { Redirect = WithPort(redirect, rule.Filters, parent.Port) }
                    : Forward(parent, route, rule, splitters);
                matches.AddRange(rule.Matches.Select(match => (match, rule.Filters, action)));
            }
        }

        // The sort is stable, so ties go to the older route and then to the earlier rule.
        var ordered = matches.OrderByDescending(m => m.Match.Precedence).SelectMany(m => Expand(m.Match.Http, m.Filters, m.Action));

        // gRPC clients read 404 as UNIMPLEMENTED.
        var router = new ServiceRouter { Name = parent.Service, Routes = [.. ordered, Respond(404, "no route matches the request")] };
        return (router, [.. splitters.Values]);
    }

    private static ServiceRoute Forward(
        ServicePort parent, ResolvedRoute route, RouteSpec.Rule rule, Dictionary<string, ServiceSplitter> splitters)
    {
        // gRPC clients read 503 as UNAVAILABLE.
        var invalidStatus = route.Spec.IsGrpc ? 503 : 500;
        var valid = rule.Backends.Where(b => route.Backends.ContainsKey(b.Target)).ToList();
        var (weight, total) = (valid.Sum(b => (long)b.Weight), rule.Backends.Sum(b => (long)b.Weight));
        if (weight == 0)
            return Respond(invalidStatus, "the route has no valid backend");

        // Backends without weight stay in the splitter: proxies then have their endpoints before they get traffic.
        var splits = ImmutableArray.CreateBuilder<ServiceSplit>();
        var (sum, given) = (0L, 0L);
        foreach (var backend in valid)
        {
            // Rounding the running total keeps the sum at exactly 100.
            sum += backend.Weight;
            var hundredths = (long)Math.Round(10_000.0 * sum / weight) - given;
            given += hundredths;
            splits.Add(new ServiceSplit
            {
                Service = route.Backends[backend.Target].Service,
                Weight = hundredths / 100.0,
                RequestHeaders = backend.Filters.RequestHeaders,
                ResponseHeaders = backend.Filters.ResponseHeaders,
            });
        }

        var target = splits[0];
        if (splits.Count > 1)
        {
            target = new ServiceSplit { Service = SplitterName(parent, route, rule, splits) };
            splitters.TryAdd(target.Service, new ServiceSplitter { Name = target.Service, Splits = splits.ToImmutable() });
        }

        return new ServiceRoute
        {
            Destination = rule.Policy with
            {
                Service = target.Service,
                RequestHeaders = HeaderModifiers.Join(rule.Filters.RequestHeaders, target.RequestHeaders),
                ResponseHeaders = HeaderModifiers.Join(rule.Filters.ResponseHeaders, target.ResponseHeaders),
            },
            Mirror = rule.Filters.Mirror is { } mirror && route.Backends.TryGetValue(mirror, out var port)
                ? new() { Service = port.Service, Percent = rule.Filters.MirrorPercent }
                : null,
            Fault = weight == total ? null : new() { AbortPercent = 100.0 * (total - weight) / total, AbortStatus = invalidStatus },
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

    /// <summary>A prefix matches whole path elements: /a is the exact path /a and the prefix /a/.</summary>
    private static IEnumerable<ServiceRoute> Expand(ServiceRouteHttpMatch match, RouteSpec.Filters filters, ServiceRoute action)
    {
        if (match.PathPrefix is [.. { Length: > 0 } exact, '/'])
            yield return Route(match with { PathExact = exact, PathPrefix = "" }, filters.Prefix is "" ? "/" : filters.Prefix);
        yield return Route(match, filters.Prefix is null ? null : filters.Prefix + "/");

        ServiceRoute Route(ServiceRouteHttpMatch http, string? prefix) => action with
        {
            Match = new() { Http = http },
            Redirect = action.Redirect is null ? null : action.Redirect with { Path = filters.FullPath ?? "", PathPrefix = prefix ?? "" },
            Destination = action.Destination is null ? null : action.Destination with { PrefixRewrite = filters.FullPath ?? prefix ?? "" },
        };
    }

    /// <summary>Without a scheme the port defaults to the Service's, and a scheme's own port is left out of the location.</summary>
    private static ServiceRouteRedirect WithPort(ServiceRouteRedirect redirect, RouteSpec.Filters filters, int servicePort)
    {
        // A redirect that changes only the path is relative.
        var changesPath = (filters.FullPath ?? filters.Prefix) is not null;
        var port = redirect is { Port: 0, Scheme: "" } && (redirect.Host.Length > 0 || !changesPath) ? servicePort : redirect.Port;
        return (redirect.Scheme, port) switch
        {
            ("" or "http", 80) => redirect with { Scheme = "http", Port = 0 },
            ("https", 443) => redirect with { Port = 0 },
            _ => redirect with { Port = port },
        };
    }

    private static ServiceRoute Respond(int status, string text) => new() { Response = new() { StatusCode = status, Body = text + "\n" } };
}
