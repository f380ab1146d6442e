using System.Collections.Immutable;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Filtering;
using Konsul.Mesh.Model.Headers;
using Konsul.Mesh.Model.Intentions;

namespace Konsul.Mesh.Model.ConfigEntries;

/// <summary>Finds the regular expressions of a config entry, each with the name of its field.</summary>
internal static class EntryPatterns
{
    /// <summary>Those that are fields of their own.</summary>
    public static IEnumerable<(string Path, string Pattern)> OfFields(ConfigEntry entry)
    {
        var own = entry switch
        {
            ServiceRouter router => Each("Routes", router.Routes, OfRoute),
            AttachedRoute attached => Each("Rules", attached.Rules, (at, rule) => OfRoute($"{at}.Route", rule.Route)),
            ServiceIntentions intentions =>
                Each("Sources", intentions.Sources, (at, source) => OfPermissions($"{at}.Permissions", source.Permissions)),
            RateLimit limit =>
                Each("Limits", limit.Limits, (at, rule) => OfRequest($"{at}.Match", rule.Match?.PathRegex, rule.Match?.Header ?? [])),
            ServiceDefaults { RateLimits.InstanceLevel: { } instance } =>
                Each("RateLimits.InstanceLevel.Routes", instance.Routes, (at, route) => OfRequest(at, route.PathRegex, [])),
            _ => [],
        };
        return ExternalCheckReader.Of(entry).SelectMany(check => check.Patterns).Concat(own);
    }

    /// <summary>Also those within the filters of subsets.</summary>
    public static IEnumerable<(string Path, string Pattern)> All(ConfigEntry entry) => entry is ServiceResolver resolver
        ? from subset in resolver.Subsets
          from pattern in FilterParser.PatternsIn(subset.Value.Filter)
          select ($"Subsets.{subset.Key}.Filter", pattern)
        : OfFields(entry);

    public static IEnumerable<(string Path, string Pattern)> OfPermissions(string path, ImmutableArray<IntentionPermission> permissions) =>
        Each(path, permissions, (at, p) => OfRequest($"{at}.HTTP", p.Http?.PathRegex, p.Http?.Header ?? []));

    private static IEnumerable<(string, string)> Each<T>(
        string path, ImmutableArray<T> items, Func<string, T, IEnumerable<(string, string)>> patternsOf) =>
        items.SelectMany((item, i) => patternsOf($"{path}[{i}]", item));

    private static (string, string)[] IfSet(string path, string? pattern) => pattern is null or "" ? [] : [(path, pattern)];

    private static IEnumerable<(string, string)> OfRequest(string path, string? pathRegex, ImmutableArray<HeaderMatch> headers) =>
        IfSet($"{path}.PathRegex", pathRegex).Concat(Each($"{path}.Header", headers, (at, header) => IfSet($"{at}.Regex", header.Regex)));

    private static IEnumerable<(string, string)> OfRoute(string path, ServiceRoute? route) => OfMatch(path, route?.Match?.Http)
        .Concat(IfSet($"{path}.Destination.RegexRewrite.Pattern", route?.Destination?.RegexRewrite?.Pattern));

    private static IEnumerable<(string, string)> OfMatch(string path, ServiceRouteHttpMatch? match) => match is null
        ? []
        : OfRequest($"{path}.Match.HTTP", match.PathRegex, match.Header)
            .Concat(Each($"{path}.Match.HTTP.QueryParam", match.QueryParam, (at, query) => IfSet($"{at}.Regex", query.Regex)));
}
