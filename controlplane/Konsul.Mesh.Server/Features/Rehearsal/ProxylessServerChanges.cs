using Konsul.Mesh.Discovery.Configuration;
using Konsul.Mesh.Discovery.Diagnosis;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Authorization;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Server.Features.Traffic;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Queries;

namespace Konsul.Mesh.Server.Features.Rehearsal;

/// <summary>Compares what the healthy proxyless servers of a datacenter enforce before and after a change.</summary>
internal sealed class ProxylessServerChanges(StateView before, StateView after, DiscoveryOptions options)
{
    private readonly Side _before = new(new(before, options.DefaultAllow), new(before, options));
    private readonly Side _after = new(new(after, options.DefaultAllow), new(after, options));

    /// <summary>One xDS agent for each identity that serves calls.</summary>
    private readonly Dictionary<string, ServiceInstance> _agents = AgentsOf(before.Catalog);

    public IEnumerable<Harm> Harms() =>
        from identity in _agents.Keys.Order(StringComparer.Ordinal)
        let settings = Forecast.List(NewlyDenying(identity).Concat(NewClosedLimits(identity)))
        where settings.Length > 0
        select new Harm(
            options.Datacenter, Source: null, identity, Harm.Proxyless,
            $"those that depend on {settings} would be denied, because a proxyless server cannot evaluate that");

    public IEnumerable<string> NewlyIgnored() =>
        _agents.SelectMany(server => _after.Ignored(server.Key, server.Value).Except(_before.Ignored(server.Key, server.Value)));

    private static Dictionary<string, ServiceInstance> AgentsOf(CatalogView catalog)
    {
        var agents =
            from app in catalog.AllInstances
            where app.IsProxyless() && !app.IsXdsAgent() && app.Port > 0 && catalog.StatusOf(app.Node, app.Id) != CheckStatus.Critical
            from agent in catalog.InstancesOn(app.Node)
            where agent is { Kind: ServiceKind.ConnectProxy, Proxy: not null } && agent.IsProxyless()

            // A pod's serving records are proxy records, and all belong to its one agent.
            where app.Kind == ServiceKind.ConnectProxy
                ? !ServiceAliases.IsAliasRecord(catalog, agent)
                : agent.Proxy!.DestinationServiceName == app.QualifiedName
            select agent;
        return agents.GroupBy(agent => agent.Proxy!.DestinationServiceName).ToDictionary(same => same.Key, same => same.First());
    }

    private static bool AreSame(IntentionHttpMatch? a, IntentionHttpMatch? b) => a is null || b is null
        ? a == b
        : (a.PathExact, a.PathPrefix, a.PathRegex) == (b.PathExact, b.PathPrefix, b.PathRegex)
            && a.Header.SequenceEqual(b.Header) && a.Methods.SequenceEqual(b.Methods);

    private static List<string> Untestable(IntentionPermission rule) =>
        [.. ProxylessAccess.Untestable(new IntentionDecision(false, "", RequestPermissions.Of(rule)))];

    /// <summary>The conditions that a server cannot evaluate, in the rules that the old decision lacks.</summary>
    private static IEnumerable<string> NewConditions(IntentionDecision old, IntentionDecision next)
    {
        if (next.Checks is not null)
            return ProxylessAccess.Untestable(next);

        var known = old.Permissions?.Rules.ToList() ?? [];
        return
            from rule in next.Permissions?.Rules ?? []
            let conditions = Untestable(rule)
            where !known.Exists(o => o.Action == rule.Action && AreSame(o.Http, rule.Http) && Untestable(o).SequenceEqual(conditions))
            from condition in conditions
            select condition;
    }

    private static CallPrediction Predict(IntentionDecision decision) =>
        CallPrediction.Of(decision, PartialRequest.Any with { Method = ProxylessAccess.Method });

    /// <summary>The conditions because of which the server would deny calls that it admits now, and that a sidecar may admit.</summary>
    private IEnumerable<string> NewlyDenying(string identity)
    {
        if (_before.Policy.Resource(identity) == _after.Policy.Resource(identity))
            return [];

        var (old, next) = (_before.Policy.For(identity), _after.Policy.For(identity));
        return
            from source in old.Sources.Union(next.Sources).Append(Intention.Everything)
            where !PeeredName.IsPeered(source)
            let written = next.Decide(source)
            let enforced = Predict(ProxylessAccess.Restrict(written))
            where Predict(ProxylessAccess.Restrict(old.Decide(source))).MayAllowMoreThan(enforced)
            where Predict(written).MayAllowMoreThan(enforced)
            from condition in NewConditions(old.Decide(source), written)
            select condition;
    }

    private IEnumerable<string> NewClosedLimits(string identity)
    {
        var known = _before.Resolver.RateLimits(identity).Shared.Select(ProxylessAccess.DeniedBy).ToList();
        return
            from limit in _after.Resolver.RateLimits(identity).Shared
            where ProxylessAccess.DeniedBy(limit) is { } denied && !known.Exists(other => AreSame(other, denied))
            select $"the rate limit {limit.Name}";
    }

    private sealed record Side(MeshPolicy Policy, UpstreamResolver Resolver)
    {
        /// <summary>The settings that a server does not apply as written.</summary>
        public IEnumerable<string> Ignored(string identity, ServiceInstance agent)
        {
            var (inbound, limits, intentions) = (Resolver.Inbound(agent), Resolver.RateLimits(identity), Policy.For(identity));
            var hasRateLimits = limits.Shared.Count + limits.PerInstance.Count > 0;
            var decisions = intentions.Sources.Append(Intention.Everything).Select(intentions.Decide);
            var conditions = decisions.SelectMany(ProxylessAccess.Untestable);
            string[] exports = ServiceExports.ConsumersOf(Policy.View, identity).Any() ? ["exported-services"] : [];
            return [.. ProxylessAccess.Ignored(inbound, hasRateLimits), .. ProxylessRoutes.Ignored(inbound), .. conditions, .. exports];
        }
    }
}
