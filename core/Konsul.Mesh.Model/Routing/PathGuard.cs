using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Model.Routing;

/// <summary>
/// Keeps a request from reaching, by the spelling of its path, something that the rules of its table would not give to a plain request.
/// Proxies, the library and diagnosis all decide here.
/// </summary>
/// <remarks>
/// An app may read a path in several ways (<see cref="PathReadings"/>), and a rewrite changes what those lead to. Two conditions must hold:
/// <list type="number">
/// <item>Each reading of the requested path belongs to the matched rule, or to an open one that forwards it alike. So "//admin" fails
/// if /admin is restricted.</item>
/// <item>
/// Each reading of the forwarded path is what the rule makes of one of those readings. With /app/files/ rewritten to /static/, the request
/// "/app/files/..%2Fadmin" fails: the app may read it as /admin, and the reading "/app/admin" is not forwarded as that.
/// </item>
/// </list>
/// A rule may itself spell something ambiguous, such as /api/queues/%2F/ (<see cref="SpelledPath"/>). The readings that no rule takes are
/// then its own. So are those of a rule that takes the written path too, such as /api/, because the matched rule is an exception to it.
/// </remarks>
/// <param name="rules">In the order in which they are tried. The last one takes every request.</param>
public sealed class PathGuard(IEnumerable<PathRule> rules)
{
    /// <param name="matched">The rule that takes the request as it is written.</param>
    /// <param name="isFromOutside">
    /// At an ingress gateway, a rule that forwards a path differently also keeps it from the matched rule. Inside the mesh such a rule only
    /// steers traffic, so it counts only for a path that climbs out of the matched rule with "..".
    /// </param>
    /// <returns>The path to forward, or null if the request must be refused.</returns>
    public string? Admit(IRoutedRequest request, PathRule matched, bool isFromOutside)
    {
        var path = request.Path;
        var forwarded = matched.Rewrites ? matched.Rewrite(path) : path;
        if (forwarded is null || matched.FixesPath || !matched.Forwards)
        {
            return forwarded;
        }

        var isPlain = PathReadings.IsPlain(path) && (!matched.Rewrites || SplitAtRewrite(path, forwarded) is null);
        return isPlain || IsSafe(request, matched, forwarded, isFromOutside) ? forwarded : null;
    }

    private bool IsSafe(IRoutedRequest request, PathRule matched, string forwarded, bool isFromOutside)
    {
        var requested = PathReadings.Escaped(request.Path);
        var received = matched.Rewrites ? PathReadings.Escaped(forwarded) : requested;
        if (Math.Max(requested.Count, received.Count) > PathReadings.Limit)
        {
            return false;
        }

        var spelled = matched.Matcher.SpelledReadings(request.Path);
        List<string> readings = [.. requested.Union(spelled.Select(reading => reading.Path), StringComparer.Ordinal)];
        readings.AddRange([.. SplitReadings(request, matched, readings)]);
        if (readings.Any(reading => IsExcluded(request, new PathReading(reading), matched, isFromOutside, isSpelled: spelled.Count > 0)))
        {
            return false;
        }

        // A rewrite may drop a slash at its joint. That cannot hide anything, because the reading with merged slashes is checked too.
        return !matched.Rewrites || Reachable(matched, readings, spelled).IsSupersetOf(received.Skip(1).Select(PathReadings.MergeSlashes));
    }

    /// <summary>What the rule makes of the readings, with slashes merged.</summary>
    private static HashSet<string> Reachable(PathRule matched, List<string> readings, IReadOnlyList<SpelledPath.Reading> spelled)
    {
        var reachable = new HashSet<string>(StringComparer.Ordinal);
        foreach (var reading in readings)
        {
            if (matched.Rewrite(reading) is not { } rewritten)
            {
                continue;
            }

            // If the client added nothing ambiguous, every reading of the result is the doing of the rule's author.
            var isByAuthor = PathReadings.IsUnambiguous(reading) || spelled.Any(own => own.Path == reading && own.IsAmbiguousOnlyByRule);
            var results = isByAuthor ? PathReadings.Escaped(rewritten) : [rewritten];
            reachable.UnionWith(results.Select(PathReadings.MergeSlashes));
        }

        return reachable;
    }

    /// <summary>Whether the rule that takes a reading would not give it to the app as the matched rule does.</summary>
    /// <param name="isSpelled">Whether the matched rule spells something ambiguous, and the rest of the path stays within it.</param>
    private bool IsExcluded(IRoutedRequest request, PathReading reading, PathRule matched, bool isFromOutside, bool isSpelled)
    {
        var owner = rules.FirstOrDefault(
            rule => rule.Matcher.MatchesReading(request, reading, restricts: rule.Restricts && rule != matched));
        var isOverridden = isSpelled && (owner is null || owner.Matcher.Matches(request));
        if (owner == matched || isOverridden)
        {
            return false;
        }

        if (owner is null || owner.Restricts)
        {
            return true;
        }

        var climbsOut = request.Path.Contains("..", StringComparison.Ordinal) && !matched.Matcher.MatchesReading(request, reading);
        var isForwardedAlike = matched.ForwardsLike(owner) && AreAlike(owner.Rewrite(reading.Escaped), matched.Rewrite(reading.Escaped));
        return (isFromOutside || climbsOut) && !isForwardedAlike;
    }

    private static bool AreAlike(string? path, string? other) =>
        path is not null && other is not null && PathReadings.MergeSlashes(path) == PathReadings.MergeSlashes(other);

    /// <summary>The other paths that the matched rule would forward as it does these readings.</summary>
    private static IEnumerable<string> SplitReadings(IRoutedRequest request, PathRule matched, IEnumerable<string> readings) =>
        from reading in readings
        let forwarded = matched.Rewrite(reading)
        let split = forwarded is null ? null : SplitAtRewrite(reading, forwarded)
        where split is not null && matched.Matcher.MatchesReading(request, new PathReading(split))
        where AreAlike(matched.Rewrite(split), forwarded)
        select split;

    /// <summary>A rewrite of /app to / turns "/appadmin" into "/admin", and so reads it as "/app/admin".</summary>
    /// <returns>That reading, or null if the part of the path that the rewrite keeps did not become a segment of its own.</returns>
    private static string? SplitAtRewrite(string path, string forwarded)
    {
        var kept = 0;
        while (kept < Math.Min(path.Length, forwarded.Length) - 1 && path[^(kept + 1)] == forwarded[^(kept + 1)])
        {
            kept++;
        }

        var startsNewSegment = kept > 0 && forwarded[^(kept + 1)] == '/' && path[^(kept + 1)] != '/';
        return startsNewSegment ? path.Insert(path.Length - kept, "/") : null;
    }
}
