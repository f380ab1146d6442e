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

    /// <summary>The rule that takes a request. Where the request leaves a choice, one that leads to the backend.</summary>
    /// <param name="authority">Null for any host.</param>
    /// <param name="matches">Given a port and an authority; null for any request.</param>
    /// <returns>A path with that rule alone; null if no listener has the host.</returns>
    public (UpstreamPath Path, IngressPort Port, string Authority)? Find(
        UpstreamPath backend, string? authority, Func<IngressPort, string, RouteRule, bool>? matches)
    {
        var wanted = backend.Rules[0].Shares.Select(share => share.Cluster).ToHashSet();
        var candidates =
            from port in _routes.Ports
            from host in HostsOf(port, authority)
            let name = authority ?? host.Pattern
            let hit = RulesOf(host).FirstOrDefault(
                r => matches?.Invoke(port, name, r.Rule) ?? Leads(r.Rule), (Entry: "", Rule: AttachedRouteTranslator.NoMatch))
            orderby name.EndsWith($":{port.Port}", StringComparison.Ordinal) descending, Leads(hit.Rule) descending, hit.Entry is ""
            select (port, host, name, hit.Entry, hit.Rule);
        if (candidates.FirstOrDefault() is not { port: not null } best)
            return null;

        var used = Backends.Where(other => other.Clusters.Any(c => best.Rule.Shares.Any(share => share.Cluster == c.Name)));
        var path = new UpstreamPath(
            $"listener {best.host.Listener.Name}", backend.Protocol, [.. used.Prepend(backend).SelectMany(b => b.Clusters)],
            new RouteTable(backend.Clusters[0].Name, [best.Rule]));
        return (path with { IngressPort = best.port.Port, AttachedRoute = best.Entry }, best.port, best.name);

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
