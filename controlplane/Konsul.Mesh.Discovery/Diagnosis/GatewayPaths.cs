using System.Collections.Immutable;
using Konsul.Mesh.Discovery.Translation;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.Snapshots;

namespace Konsul.Mesh.Discovery.Diagnosis;

/// <summary>The paths through the routes that are attached to a gateway.</summary>
public sealed class GatewayPaths
{
    private readonly GatewayRoutes _routes;

    internal GatewayPaths(GatewayRoutes routes) => _routes = routes;

    /// <summary>One for each backend, starting after the route.</summary>
    public IReadOnlyList<UpstreamPath> Backends =>
        field ??= [.. _routes.Backends.Select(chain => new UpstreamPath("a route", chain.Protocol, chain.Clusters, chain.Table))];

    /// <summary>
    /// The rule that takes a request. The request may leave the port and the host open. Then the best choice is a rule that leads to the
    /// backend, and the next best one that does not redirect, because a client follows a redirect to another listener.
    /// </summary>
    /// <param name="authority">Null for any host.</param>
    /// <param name="requestAt">The request, given a port and an authority; null for any request.</param>
    /// <returns>Null if no listener has the host.</returns>
    public GatewayMatch? Find(UpstreamPath backend, string? authority, Func<IngressPort, string, IRoutedRequest>? requestAt)
    {
        var wanted = backend.Rules[0].Shares.Select(share => share.Cluster).ToHashSet();
        var candidates =
            from port in _routes.Ports
            from host in HostsOf(port, authority)
            let name = authority ?? host.Pattern
            let request = requestAt?.Invoke(port, name)
            let hit = RulesOf(host).FirstOrDefault(
                r => request is null ? Leads(r.Rule) : new RouteMatcher(r.Rule.Match).Matches(request),
                (Entry: "", Rule: AttachedRouteTranslator.NoMatch))
            let isNamedPort = name.EndsWith($":{port.Port}", StringComparison.Ordinal)
            orderby isNamedPort descending, Leads(hit.Rule) descending, hit.Entry is "", hit.Rule.Redirect is not null
            select (port, host, name, request, hit.Entry, hit.Rule);
        if (candidates.FirstOrDefault() is not { port: not null } best)
            return null;

        var used = Backends.Where(other => other.Clusters.Any(c => best.Rule.Shares.Any(share => share.Cluster == c.Name)));
        var path = new UpstreamPath(
            $"listener {best.host.Listener.Name}", backend.Protocol, [.. used.Prepend(backend).SelectMany(b => b.Clusters)],
            new RouteTable(backend.Clusters[0].Name, [best.Rule]));
        ImmutableArray<RouteRule> rules = [.. RulesOf(best.host).Select(r => r.Rule), AttachedRouteTranslator.NoMatch];
        return new(path with { IngressPort = best.port.Port, AttachedRoute = best.Entry }, best.port, best.name, rules);

        bool Leads(RouteRule rule) => rule.Shares.Any(share => wanted.Contains(share.Cluster));
    }

    private static IEnumerable<(string Entry, RouteRule Rule)> RulesOf(VirtualHost? host) => host is null
        ? []
        : host.Rules.Select(r => (r.Table.Cluster[GatewayRoutes.TablePrefix.Length..], r.Table.Rules[r.Index]))
            .Concat(RulesOf(host.Fallback));

    private IReadOnlyCollection<VirtualHost> HostsOf(IngressPort port, string? authority)
    {
        var hosts = VirtualHost.Of(port, _routes.Tables);
        return authority is null ? hosts
            : new HostTable<VirtualHost>(hosts.ToDictionary(host => host.Pattern)).Find(HostName.Of(authority)) is { } found ? [found]
            : [];
    }
}
