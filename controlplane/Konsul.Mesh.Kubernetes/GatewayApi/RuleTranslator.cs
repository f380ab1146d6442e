using System.Collections.Immutable;
using Konsul.Mesh.Formats.GatewayApi;
using Konsul.Mesh.Model.ConfigEntries.Parts;

namespace Konsul.Mesh.Kubernetes.GatewayApi;

/// <summary>Translates one rule of a route, for a router or an attached route.</summary>
internal static class RuleTranslator
{
    /// <param name="servicePort">That of the parent Service; null on a Gateway, whose listener supplies a redirect's port.</param>
    /// <returns>The rule without its matches and services, and its valid backends.</returns>
    public static (ServiceRoute Action, ImmutableArray<ServiceSplit> Splits) Translate(
        ResolvedRoute route, RouteSpec.Rule rule, int? servicePort)
    {
        // gRPC clients read 503 as UNAVAILABLE.
        var (filters, invalidStatus) = (rule.Filters, route.Spec.IsGrpc ? 503 : 500);
        if (filters.Edge?.ExternalAuth is var (authorizer, _) && !route.Backends.ContainsKey(authorizer))
            return (Respond(invalidStatus, "the route has no valid authorizer"), []);
        if (filters.Redirect is { } redirect)
        {
            redirect = servicePort is { } number ? WithPort(redirect, filters, number) : redirect;
            return (new() { Redirect = redirect with { ResponseHeaders = filters.ResponseHeaders }, Cors = filters.Cors }, []);
        }

        var valid = rule.Backends.Where(b => route.Backends.ContainsKey(b.Target)).ToList();
        var (weight, total) = (valid.Sum(b => (long)b.Weight), rule.Backends.Sum(b => (long)b.Weight));
        if (weight == 0)
            return (Respond(invalidStatus, "the route has an invalid rule or backend") with { Cors = filters.Cors }, []);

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

        var mirrors = filters.Mirrors.Where(mirror => route.Backends.ContainsKey(mirror.Target))
            .Select(mirror => new ServiceRouteMirror { Service = route.Backends[mirror.Target].Service, Percent = mirror.Percent })
            .ToList();
        var action = new ServiceRoute
        {
            Destination = rule.Policy with
            {
                RequestHeaders = filters.RequestHeaders,
                ResponseHeaders = filters.ResponseHeaders,
                RegexRewrite = filters.Edge?.RegexRewrite,
                IdleTimeout = filters.Edge?.IdleTimeout ?? TimeSpan.Zero,
            },
            Mirror = mirrors.FirstOrDefault(),
            Mirrors = [.. mirrors.Skip(1)],
            Fault = weight == total ? null : new() { AbortPercent = 100.0 * (total - weight) / total, AbortStatus = invalidStatus },
            Cors = filters.Cors,
        };
        return (action, splits.ToImmutable());
    }

    public static ServiceRoute Respond(int status, string text) => new() { Response = new() { StatusCode = status, Body = text + "\n" } };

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
}
