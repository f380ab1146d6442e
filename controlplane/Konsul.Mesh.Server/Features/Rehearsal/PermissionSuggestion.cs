using Konsul.Mesh.Model.Authorization;
using Konsul.Mesh.Model.Intentions;

namespace Konsul.Mesh.Server.Features.Rehearsal;

/// <summary>The narrowest permissions that allow a set of requests, one for each path.</summary>
internal static class PermissionSuggestion
{
    private const string AnyParameters = "(;[^/]*)?";

    /// <param name="usePatterns">False avoids regular expressions, of which an entry holds only so many.</param>
    public static IEnumerable<IntentionPermission> Allowing(IEnumerable<PartialRequest> requests, bool usePatterns) =>
        requests.GroupBy(r => PathOf(r, usePatterns), r => r.Method)
            .OrderBy(p => p.Key.PathExact + p.Key.PathPrefix + p.Key.PathRegex, StringComparer.Ordinal).ThenBy(p => p.Key.PathPrefix.Length)
            .Select(p => Allow(p.Key with
            {
                Methods = p.All(IntentionHttpMatch.KnownMethods.Contains) ? [.. p.Distinct().Order(StringComparer.Ordinal)] : [],
            }));

    /// <summary>Describes a suggested match if it allows more than the observed requests; null otherwise.</summary>
    public static string? Excess(IntentionHttpMatch match)
    {
        var methods = match.Methods.IsEmpty ? "every method" : string.Join(", ", match.Methods);
        return match switch
        {
            { PathPrefix: "/" } => $"{methods} on every path",
            { PathPrefix: not "" } => $"{methods} on every path that starts with {match.PathPrefix}",
            { PathRegex: not "" } => $"{methods} on every path that matches {match.PathRegex}",
            _ => match.Methods.IsEmpty ? $"{methods} on {match.PathExact}" : null,
        };
    }

    private static IntentionHttpMatch PathOf(PartialRequest request, bool usePatterns) =>
        Candidates(request, usePatterns).FirstOrDefault(match => Allows(match, request)) ?? new() { PathPrefix = "/" };

    /// <summary>Narrowest first. A pattern must match every interpretation of a path, so <c>/a;v=1</c> needs <c>/a</c> too.</summary>
    private static IEnumerable<IntentionHttpMatch> Candidates(PartialRequest request, bool usePatterns)
    {
        var path = request.Path;
        if (request.IsPrefix)
        {
            yield return new() { PathPrefix = path };
        }
        else if (!path.Contains(';'))
        {
            // Parameters such as jsessionid differ between requests, and may be credentials, so they get a pattern.
            yield return new() { PathExact = path };
        }

        if (usePatterns && !request.IsPrefix)
        {
            var pattern = string.Join('/', path.Split('/').Select(s => Escape(s.Split(';')[0]) + (s.Contains(';') ? AnyParameters : "")));
            yield return new() { PathRegex = pattern };
            yield return new() { PathRegex = string.Join('|', PathReadings.Decoded(path).Skip(1).Select(Escape).Prepend(pattern)) };
        }

        for (path = path.Split(';')[0]; path.Length > 1; path = path[..(path.LastIndexOf('/', path.Length - 2) + 1)])
            yield return new() { PathPrefix = path };
    }

    private static string Escape(string text) => string.Concat(text.Select(c => @"\.+*?()|[]{}^$".Contains(c) ? $"\\{c}" : $"{c}"));

    private static bool Allows(IntentionHttpMatch match, PartialRequest request)
    {
        try
        {
            return CallPrediction.Of(new IntentionDecision(false, "", RequestPermissions.Of(Allow(match))), request).Verdict == true;
        }
        catch (FormatException)
        {
            return false;
        }
    }

    private static IntentionPermission Allow(IntentionHttpMatch match) => new() { Action = "allow", Http = match };
}
