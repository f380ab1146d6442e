using Konsul.Mesh.Model.ConfigEntries.Parts;

namespace Konsul.Mesh.Formats.GatewayApi;

/// <summary>Turns a route's rule into those of config entries. The controller and validation both use it, so they agree.</summary>
public static class RuleExpansion
{
    /// <summary>Adds the settings of the RouteFilters that a rule names.</summary>
    /// <exception cref="SpecException">The filters do not go together.</exception>
    public static RouteSpec.Rule WithExtensions(bool isGrpc, RouteSpec.Rule rule, Func<RouteSpec.Extension, RouteFilterSpec> read)
    {
        var edge = rule.Filters.Edge ?? new();
        foreach (var extension in rule.Filters.Extensions)
        {
            edge = edge.With(read(extension), extension.Field);
            if (edge.RegexRewrite is not null && rule.Filters is not { FullPath: null, Prefix: null, Redirect: null })
                throw Incompatible(extension, "regexRewrite excludes a redirect or another new path");
            if (edge.RegexPriority is not null && (isGrpc || !rule.Matches.Any(match => match.Http.PathRegex.Length > 0)))
                throw Incompatible(extension, "regexPriority requires a path of the type RegularExpression in an HTTPRoute");
        }

        return rule with { Filters = rule.Filters with { Edge = edge } };
    }

    /// <summary>One route for each match, or two for a prefix, with their <see cref="AttachedRule.Precedence"/>.</summary>
    /// <param name="action">What the rule does with a request.</param>
    public static IEnumerable<(long Precedence, ServiceRoute Route)> Rank(bool isGrpc, RouteSpec.Rule rule, ServiceRoute action) =>
        from match in rule.Matches
        from route in Expand(isGrpc ? OnlyGrpc(match.Http) : match.Http, rule.Filters, action)
        select (PrecedenceOf(isGrpc, match, rule.Filters.Edge?.RegexPriority), route);

    /// <summary>A prefix matches whole path elements: /a is the exact path /a and the prefix /a/.</summary>
    public static IEnumerable<ServiceRoute> Expand(ServiceRouteHttpMatch match, RouteSpec.Filters filters, ServiceRoute action)
    {
        if (match.PathPrefix is [.. { Length: > 0 } exact, '/'])
            yield return Route(match with { PathExact = exact, PathPrefix = "" }, filters.Prefix is "" ? "/" : filters.Prefix);
        yield return Route(match, filters.Prefix is null ? null : filters.Prefix + "/");

        ServiceRoute Route(ServiceRouteHttpMatch http, string? prefix) => action with
        {
            Match = new() { Http = http },
            Redirect = action.Redirect is null ? null : action.Redirect with { Path = filters.FullPath ?? "", PathPrefix = prefix ?? "" },

            // PrefixRewrite replaces all of an exact match, so only other matches need PathRewrite.
            Destination = action.Destination is null ? null
                : filters.FullPath is { } path && http.PathExact.Length == 0 ? action.Destination with { PathRewrite = path }
                : action.Destination with { PrefixRewrite = filters.FullPath ?? prefix ?? "" },
        };
    }

    private static SpecException Incompatible(RouteSpec.Extension extension, string message) =>
        new(extension.Field, message, FilterParser.Incompatible);

    /// <summary>Where both kinds of route share a host, a GRPCRoute comes first, and must leave other requests alone.</summary>
    private static ServiceRouteHttpMatch OnlyGrpc(ServiceRouteHttpMatch match) => match is { PathExact: "", PathPrefix: "" }
        ? match with { Header = match.Header.Add(new() { Name = "content-type", Prefix = "application/grpc" }) }
        : match;

    /// <summary>Two lengths of up to 1024 and three counts of up to 16, as decimal digits.</summary>
    /// <param name="regexPriority">Takes the place of the second length, which is that of an HTTPRoute's prefix.</param>
    private static long PrecedenceOf(bool isGrpc, RouteSpec.Match match, int? regexPriority)
    {
        var (a, b, c, d, e) = match.Precedence;
        b = match.Http.PathRegex.Length > 0 ? regexPriority ?? b : b;
        (int Value, int Radix)[] digits = [(a, 10_000), (b, 10_000), (c, 100), (d, 100), (e, 100)];
        return digits.Aggregate(isGrpc ? 1L : 0, (sum, digit) => (sum * digit.Radix) + Math.Min(digit.Value, digit.Radix - 1));
    }
}
