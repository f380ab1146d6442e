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

/// <summary>Translates a service's rate limits for the proxies that receive its traffic.</summary>
internal static class RateLimitsTranslator
{
    private const string ByRoute = "route";

    /// <param name="service">A service or an ingress gateway.</param>
    /// <param name="holders">Counts the proxies that share the limits; called only if there are limits.</param>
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
            Gateways = IsByClient(shared) ? IngressGateways.Names(view) : [],
            Routes = isByRoute && view.Config.Find(ServiceRouter.KindWord, service) is ServiceRouter router ? [.. router.Routes.Select(r => r.Match?.Http ?? new())] : [],
        }));
    }

    public static (ImmutableArray<RateLimitRule> Shared, ImmutableArray<RateLimitRule> Own) Limits(StateView view, string service) => (
        (view.Config.Find(RateLimit.KindWord, service) as RateLimit)?.Limits ?? [],
        InstanceLimits((view.Config.Find(ServiceDefaults.KindWord, service) as ServiceDefaults)?.RateLimits?.InstanceLevel));

    /// <summary>The service's instances matter only if it has a rate limit entry.</summary>
    public static IEnumerable<Topic> Topics(StateView view, string service) =>
    [
        Topic.ConfigEntry(RateLimit.KindWord, service), Topic.ConfigEntry(ServiceDefaults.KindWord, service),
        .. view.Config.Find(RateLimit.KindWord, service) is null ? (IEnumerable<Topic>)[] : [Topic.Chain(service), .. EndpointsTranslator.Topics(service)],
        .. view.Config.Find(RateLimit.KindWord, service) is RateLimit entry && IsByClient(entry.Limits) ? IngressGateways.Topics : [],
    ];

    private static bool IsByClient(ImmutableArray<RateLimitRule> limits) =>
        limits.Any(limit => limit.Key.Any(part => ClientIpKey.PrefixLengthOf(part) is not null));

    /// <summary>As in Consul, the first matching path's limit applies, otherwise the instance's.</summary>
    private static ImmutableArray<RateLimitRule> InstanceLimits(InstanceRateLimit? written)
    {
        if (written is null)
        {
            return [];
        }

        var limits = written.Routes.Select((route, i) => Limit(
            $"instance-route-{i}", route.RequestsPerSecond, route.RequestsMaxBurst,
            new RateLimitMatch { PathExact = route.PathExact, PathPrefix = route.PathPrefix, PathRegex = route.PathRegex }))
            .Where(limit => limit.Limit > 0);
        return [.. limits, .. written.RequestsPerSecond > 0 ? [Limit("instance", written.RequestsPerSecond, written.RequestsMaxBurst, null)] : Array.Empty<RateLimitRule>()];
    }

    private static RateLimitRule Limit(string name, int perSecond, int burst, RateLimitMatch? match) =>
        new() { Name = name, Match = match, Limit = perSecond, Window = TimeSpan.FromSeconds(1), Burst = burst, Mode = "local" };
}
