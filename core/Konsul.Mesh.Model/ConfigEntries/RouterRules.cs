using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Model.ConfigEntries;

internal static class RouterRules
{
    public const int MaxRoutes = 1000;
    private const int MaxMirrors = 16;
    private const int MaxMirrored = 10_000;

    /// <summary>Kept in a proxy's memory: 16 MiB.</summary>
    private const int MaxMirroredBody = 16 * 1024 * 1024;

    private static readonly string[] RetryConditions =
    [
        "5xx", "gateway-error", "reset", "reset-before-request", "connect-failure", "envoy-ratelimited", "retriable-4xx", "refused-stream", "cancelled",
        "deadline-exceeded", "internal", "resource-exhausted", "unavailable",
    ];

    public static ServiceRouter Check(ServiceRouter router)
    {
        Rule.Require(router.Routes.Length <= MaxRoutes, "Routes", $"Routes has more than {MaxRoutes} entries");
        for (var i = 0; i < router.Routes.Length; i++)
        {
            Route($"Routes[{i}]", router.Routes[i]);
        }

        return router;
    }

    public static void Route(string at, ServiceRoute route)
    {
        var match = route.Match?.Http;
        if (match is not null)
        {
            Match($"{at}.Match.HTTP", match);
        }

        if (route.Destination is { } destination)
        {
            Destination($"{at}.Destination", destination, match);
        }

        var answers = (route.Redirect is null ? 0 : 1) + (route.Response is null ? 0 : 1);
        Rule.Require(answers + (route.Destination is null ? 0 : 1) <= 1, at, $"{at} should only contain one of Destination, Redirect, or Response");
        if (route.Redirect is { } redirect)
        {
            Redirect($"{at}.Redirect", redirect, match);
        }

        if (route.Response is { } response)
        {
            Rule.Require(response.StatusCode is >= 200 and <= 599, $"{at}.Response.StatusCode", $"{at}.Response.StatusCode must be between 200 and 599");
            Rule.Modifiers($"{at}.Response.Headers", new HeaderModifiers { Set = response.Headers });
        }

        if (route.Mirror is { } mirror)
        {
            Mirror($"{at}.Mirror", mirror, isForwarded: answers == 0);
        }

        Rule.Require(route.AllMirrors().Length <= MaxMirrors, $"{at}.Mirrors", $"{at} has more than {MaxMirrors} mirrors");
        foreach (var (i, further) in route.Mirrors.Index())
        {
            Mirror($"{at}.Mirrors[{i}]", further, isForwarded: answers == 0);
        }

        if (route.Cors is { } cors)
        {
            Cors($"{at}.CORS", cors);
        }

        if (route.Fault is { } fault)
        {
            Fault($"{at}.Fault", fault);
        }
    }

    private static void Mirror(string at, ServiceRouteMirror mirror, bool isForwarded)
    {
        Rule.Reference($"{at}.Service", mirror.Service);
        Rule.Percent($"{at}.Percent", mirror.Percent ?? 100);
        Rule.Require(
            mirror.MaxRequests is >= 0 and <= MaxMirrored, $"{at}.MaxRequests", $"{at}.MaxRequests must be between 0 and {MaxMirrored}");
        Rule.Require(
            mirror.MaxBodyBytes is >= 0 and <= MaxMirroredBody,
            $"{at}.MaxBodyBytes", $"{at}.MaxBodyBytes must be between 0 and {MaxMirroredBody}");
        Rule.Require(isForwarded, at, $"{at} cannot be combined with Redirect or Response");
    }

    private static void Rewrite(string at, RegexRewrite rewrite)
    {
        var (pattern, substitution) = ($"{at}.Pattern", $"{at}.Substitution");
        Rule.Require(rewrite.Pattern.Length > 0, pattern, $"{pattern} is required");
        Rule.Pattern(pattern, rewrite.Pattern);
        var notRe2 = SafeRegex.WhyNotRe2(rewrite.Pattern);
        Rule.Require(notRe2 is null, pattern, $"{pattern} {notRe2}");

        var isPath = rewrite.Substitution is ['/' or '$', ..] and { Length: <= SafeRegex.MaxLength } && IsEscapedPath(rewrite.Substitution);
        Rule.Require(isPath, substitution, $"{substitution} must be an escaped absolute path without a query, such as /$1");
        var isMisspelled = HasForeignReference(rewrite);
        Rule.Require(!isMisspelled, substitution, $"{substitution} must refer to groups as $1 to $9, and not as \\1, ${{1}} or by name");
        var unknown = new RegexRewriter(rewrite.Pattern, rewrite.Substitution).UnknownGroup;
        Rule.Require(unknown is null, substitution, $"{substitution} refers to {unknown}, but the pattern has no such group");
    }

    /// <summary>A dollar sign before a word that names no group is text, as in OData's /$metadata.</summary>
    private static bool HasForeignReference(RegexRewrite rewrite)
    {
        var words = rewrite.Substitution.Split('$').Skip(1).Select(rest => string.Concat(rest.TakeWhile(char.IsAsciiLetterOrDigit)));
        return rewrite.Substitution.Contains('\\') || rewrite.Substitution.Contains("${", StringComparison.Ordinal)
            || words.Any(word => rewrite.Pattern.Contains($"<{word}>", StringComparison.Ordinal));
    }

    private static bool IsEscapedPath(string text) => text.All(c => c is > ' ' and <= '~' and not ('?' or '#'));

    private static void Match(string at, ServiceRouteHttpMatch match)
    {
        Rule.PathMatch(at, match.PathExact, match.PathPrefix, match.PathRegex);
        Rule.HeaderMatches($"{at}.Header", match.Header);
        Rule.MethodList($"{at}.Methods", match.Methods);
        for (var i = 0; i < match.QueryParam.Length; i++)
        {
            var (path, q) = ($"{at}.QueryParam[{i}]", match.QueryParam[i]);
            Rule.Require(q.Name.Length > 0, path, $"{path} missing required Name field");
            var forms = (q.Present ? 1 : 0) + (q.Exact.Length > 0 ? 1 : 0) + (q.Regex.Length > 0 ? 1 : 0);
            Rule.Require(forms == 1, path, $"{path} should contain exactly one of Present, Exact, or Regex");
            Rule.Pattern($"{path}.Regex", q.Regex);
        }
    }

    private static void Destination(string at, ServiceRouteDestination destination, ServiceRouteHttpMatch? match)
    {
        Rule.OptionalReference($"{at}.Service", destination.Service);
        if (destination.PrefixRewrite.Length > 0)
        {
            Rule.Require(
                match is { PathExact.Length: > 0 } or { PathPrefix.Length: > 0 }, $"{at}.PrefixRewrite",
                $"{at} cannot make use of PrefixRewrite without configuring either PathExact or PathPrefix");
            Rule.Require(destination.PrefixRewrite[0] == '/', $"{at}.PrefixRewrite", $"{at}.PrefixRewrite doesn't start with '/'");
        }

        if (destination.PathRewrite is [var first, ..] path)
        {
            Rule.Require(destination.PrefixRewrite.Length == 0, at, $"{at} should only contain one of PrefixRewrite or PathRewrite");
            Rule.Require(
                first == '/' && IsEscapedPath(path), $"{at}.PathRewrite",
                $"{at}.PathRewrite must be an escaped absolute path without a query");
        }

        if (destination.RegexRewrite is { } rewrite)
        {
            var isAlone = destination is { PrefixRewrite: "", PathRewrite: "" };
            Rule.Require(isAlone, at, $"{at} should only contain one of PrefixRewrite, PathRewrite or RegexRewrite");
            Rewrite($"{at}.RegexRewrite", rewrite);
        }

        foreach (var condition in destination.RetryOn)
        {
            Rule.Require(RetryConditions.Contains(condition), $"{at}.RetryOn", $"{at}.RetryOn contains an invalid condition \"{DisplayText.Of(condition)}\"");
        }

        foreach (var status in destination.RetryOnStatusCodes)
        {
            Rule.Require(status is >= 400 and <= 599, $"{at}.RetryOnStatusCodes", $"{at}.RetryOnStatusCodes must be between 400 and 599");
        }

        Rule.Modifiers($"{at}.RequestHeaders", destination.RequestHeaders);
        Rule.Modifiers($"{at}.ResponseHeaders", destination.ResponseHeaders);
    }

    private static void Redirect(string at, ServiceRouteRedirect redirect, ServiceRouteHttpMatch? match)
    {
        Rule.OneOf($"{at}.Scheme", redirect.Scheme, "http", "https");
        Rule.Port($"{at}.Port", redirect.Port);
        Rule.Modifiers($"{at}.ResponseHeaders", redirect.ResponseHeaders);
        Rule.Require(
            redirect.Host.Length == 0 || Uri.CheckHostName(redirect.Host) != UriHostNameType.Unknown, $"{at}.Host",
            $"{at}.Host \"{DisplayText.Of(redirect.Host)}\" is not a valid host name");
        Rule.Require(redirect.Path.Length == 0 || redirect.PathPrefix.Length == 0, at, $"{at} should only contain one of Path or PathPrefix");
        foreach (var path in new[] { redirect.Path, redirect.PathPrefix })
        {
            Rule.Require(path.Length == 0 || (path[0] == '/' && !path.Any(char.IsControl)), at,
                $"{at}: the path must start with '/' and contain no control characters");
        }

        Rule.Require(
            redirect.PathPrefix.Length == 0 || match is { PathExact.Length: > 0 } or { PathPrefix.Length: > 0 }, $"{at}.PathPrefix",
            $"{at} cannot make use of PathPrefix without configuring either PathExact or PathPrefix");
        Rule.Require(redirect.StatusCode is 0 or 301 or 302 or 303 or 307 or 308, $"{at}.StatusCode",
            $"{at}.StatusCode must be 301, 302, 303, 307 or 308");
        Rule.Require(
            redirect.Scheme.Length > 0 || redirect.Host.Length > 0 || redirect.Port > 0 || redirect.Path.Length > 0 || redirect.PathPrefix.Length > 0, at,
            $"{at} would loop; set at least one of Scheme, Host, Port, Path or PathPrefix");
    }

    private static void Fault(string at, ServiceRouteFault fault)
    {
        Rule.Percent($"{at}.DelayPercent", fault.DelayPercent);
        Rule.Percent($"{at}.AbortPercent", fault.AbortPercent);
        Rule.Require(
            fault.DelayPercent > 0 == fault.Delay > TimeSpan.Zero, at, $"{at}: Delay and DelayPercent must be set together");
        Rule.Require(fault.Delay <= TimeSpan.FromMinutes(1), $"{at}.Delay", $"{at}.Delay must be at most 1m");
        Rule.Require(
            fault.AbortPercent > 0 ? fault.AbortStatus is >= 400 and <= 599 : fault.AbortStatus == 0, $"{at}.AbortStatus",
            $"{at}: AbortPercent and AbortStatus (400 to 599) must be set together");
    }

    private static void Cors(string at, CorsPolicy cors)
    {
        foreach (var origin in cors.AllowOrigins is ["*"] ? [] : cors.AllowOrigins)
        {
            Rule.Require(
                WebOrigin.Parse(origin) is not null, $"{at}.AllowOrigins",
                $"{at}.AllowOrigins contains \"{DisplayText.Of(origin)}\", which is not SCHEME://HOST[:PORT] or a lone \"*\"");
        }

        Rule.MethodList($"{at}.AllowMethods", cors.AllowMethods is ["*"] ? [] : cors.AllowMethods);
        foreach (var name in cors.AllowHeaders)
            Rule.HeaderName($"{at}.AllowHeaders", name);
        foreach (var name in cors.ExposeHeaders)
            Rule.HeaderName($"{at}.ExposeHeaders", name);
    }
}
