using System.Collections.Immutable;
using Konsul.Mesh.Discovery.Resources;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Events;
using Konsul.Mesh.Wire.Mapping;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Discovery.Translation;

/// <summary>The budgets of a service, for each proxy that takes its traffic.</summary>
internal static class RateLimitsTranslator
{
    private const string ByRoute = "route";

    /// <param name="view">The state.</param>
    /// <param name="service">Or an ingress gateway.</param>
    /// <param name="holders">How many proxies hold the budgets now; asked only if there are any.</param>
    /// <returns>At most one.</returns>
    public static IEnumerable<EncodedResource> Translate(StateView view, string service, Func<int> holders)
    {
        var (shared, own) = Limits(view, service);
        if (shared.IsEmpty && own.IsEmpty)
        {
            yield break;
        }

        var isByRoute = shared.Any(l => l.Key.Contains(ByRoute));
        yield return new EncodedResource(ResourceType.RateLimits, service, RateLimitsMapping.ToWire(service, new RateLimitPolicy
        {
            Limits = shared,
            InstanceLimits = own,
            Instances = shared.IsEmpty ? 1 : Math.Max(1, holders()),
            Routes = isByRoute && view.Config.Find(ServiceRouter.KindWord, service) is ServiceRouter router ? [.. router.Routes.Select(r => r.Match?.Http ?? new())] : [],
        }));
    }

    public static (ImmutableArray<RateLimitRule> Shared, ImmutableArray<RateLimitRule> Own) Limits(StateView view, string service) => (
        (view.Config.Find(RateLimit.KindWord, service) as RateLimit)?.Limits ?? [],
        InstanceLimits((view.Config.Find(ServiceDefaults.KindWord, service) as ServiceDefaults)?.RateLimits?.InstanceLevel));

    /// <summary>Who holds the budgets matters only where there are any.</summary>
    public static IEnumerable<Topic> Topics(StateView view, string service) =>
    [
        Topic.ConfigEntry(RateLimit.KindWord, service), Topic.ConfigEntry(ServiceDefaults.KindWord, service),
        .. view.Config.Find(RateLimit.KindWord, service) is null ? (IEnumerable<Topic>)[] : [Topic.Chain(service), .. EndpointsTranslator.Topics(service)],
    ];

    /// <summary>As in Consul: the first path that matches has its own limit, all else that of the instance.</summary>
    private static ImmutableArray<RateLimitRule> InstanceLimits(InstanceRateLimit? written)
    {
        if (written is null)
        {
            return [];
        }

        var limits = written.Routes.Select((route, i) => Limit(
            $"instance-route-{i}", route.RequestsPerSecond, route.RequestsMaxBurst,
            new RateLimitMatch { PathExact = route.PathExact, PathPrefix = route.PathPrefix, PathRegex = route.PathRegex }));
        return [.. limits, .. written.RequestsPerSecond > 0 ? [Limit("instance", written.RequestsPerSecond, written.RequestsMaxBurst, null)] : Array.Empty<RateLimitRule>()];
    }

    private static RateLimitRule Limit(string name, int perSecond, int burst, RateLimitMatch? match) =>
        new() { Name = name, Match = match, Limit = perSecond, Window = TimeSpan.FromSeconds(1), Burst = burst, Mode = "local" };
}
