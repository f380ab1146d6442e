using System.Collections.Immutable;
using Konsul.Mesh.Formats.GatewayApi;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigEntries.Parts;

namespace Konsul.Mesh.Kubernetes.GatewayApi;

/// <summary>Translates a route to an entry of its own, so that changing it rewrites no other route.</summary>
internal static class AttachedTranslator
{
    public static AttachedRoute ForGateway(ResolvedRoute route, IEnumerable<string> listeners)
    {
        var rules = route.Spec.RoutesConnections ? [ForConnections(route)] : RulesOf(route, null);
        var entry = new AttachedRoute { Listeners = [.. listeners], Hostnames = [.. route.Spec.Hostnames], Rules = rules };
        var backends =
            from port in route.Backends.Values.IntersectBy(entry.Services(), port => port.Service)
            where port is { Protocol: "http2" or "grpc" } or { Addresses: not "" } or { TlsPolicy: not null }
            select new RouteBackend
            {
                Service = port.Service,
                Http2 = port.Protocol is "http2" or "grpc",
                Addresses = [.. port.Addresses.Split(' ', StringSplitOptions.RemoveEmptyEntries)],
                Tls = port.TlsPolicy?.Tls,
            };
        return entry with { Backends = [.. backends] };
    }

    public static AttachedRoute ForConsumer(ResolvedRoute route, ServicePort parent) => new() { Rules = RulesOf(route, parent.Port) };

    private static ImmutableArray<AttachedRule> RulesOf(ResolvedRoute route, int? servicePort) =>
    [
        .. from rule in route.Spec.Rules
           let translated = RuleTranslator.Translate(route, rule, servicePort)
           let edge = EdgeOf(route, rule.Filters.Edge)
           from ranked in RuleExpansion.Rank(route.Spec.IsGrpc, rule, translated.Action)
           select new AttachedRule { Precedence = ranked.Precedence, Route = ranked.Route, Splits = translated.Splits, Edge = edge },
    ];

    /// <summary>A rule whose authorizer is invalid has only a response, and needs no policy.</summary>
    private static EdgePolicy? EdgeOf(ResolvedRoute route, RouteFilterSpec? filter)
    {
        var userFile = filter?.BasicAuth is { } users ? GatewayPod.PathOf(new UserSecret(route.Namespace, users).File) : "";
        if (filter?.ExternalAuth is not var (backend, _))
            return filter?.ToPolicy(authorizer: "", userFile);
        return route.Backends.TryGetValue(backend, out var authorizer) ? filter.ToPolicy(authorizer.Service, userFile) : null;
    }

    /// <summary>A response or a fault refuses the connections that invalid backends would have got.</summary>
    private static AttachedRule ForConnections(ResolvedRoute route)
    {
        var (action, splits) = RuleTranslator.Translate(route, route.Spec.Rules[0], servicePort: null);
        var refuses = action is not { Response: null, Fault: null };
        return new AttachedRule { Route = refuses ? action with { Destination = null } : null, Splits = splits };
    }
}
