namespace Konsul.Mesh.Model.Text;

/// <summary>
/// The readings of a path in which the part that a rule itself spells stays as it is written. A rule for <c>/api/queues/%2F/</c> has
/// chosen that escape, whatever the app makes of it. Only the rest of the path is the client's choice.
/// </summary>
/// <remarks>
/// The spelled part is hidden, <see cref="PathReadings"/> reads what remains, and the part is put back. That is sound only if the rest
/// cannot reach into the hidden part, so a path has no such readings if any app could find a dot segment in it.
/// </remarks>
internal static class SpelledPath
{
    /// <summary>Stands for the percent sign of a spelled escape, which no step then decodes. A path never contains it.</summary>
    private const char Mask = '#';

    /// <summary>Stands for the spelled start of a path while the rest is read.</summary>
    private const string Stub = "/x";

    /// <summary>Bounds the matches of a pattern for one request. Further escapes count as the client's.</summary>
    private const int MaxProbes = 16;

    /// <summary>The escapes that change a path's structure, each with a harmless one of the same classes of characters.</summary>
    private static readonly (string Escape, string StandIn)[] Probes = [("%2F", "%2B"), ("%5C", "%5D"), ("%3B", "%3A"), ("%25", "%24")];

    /// <summary>Once slashes are merged, a rule for such a start would stand for every path.</summary>
    private static readonly string[] EmptyFirstSegments = ["//", "/;", "/%2F", "/%5C", "/%3B"];

    /// <param name="length">That of the prefix, in the spelling with which the path starts.</param>
    /// <returns>Empty if the prefix spells nothing that apps read in several ways, or if the rest can leave it.</returns>
    public static IReadOnlyList<Reading> AfterPrefix(string path, int length)
    {
        var prefix = path[..length];
        if (PathReadings.IsUnambiguous(prefix))
        {
            return [];
        }

        // The last slash goes with the rest, so that it merges with one that follows.
        var spelled = prefix.EndsWith('/') ? prefix[..^1] : prefix;
        var stubbed = Stub + path[spelled.Length..];
        if (!StaysInPlace(path) || !StaysInPlace(stubbed))
        {
            return [];
        }

        return [.. PathReadings.Escaped(stubbed).Select(read => new Reading(spelled + read[Stub.Length..], Hidden: read))];
    }

    /// <param name="path">The rule matches it.</param>
    /// <param name="rule">Compiled from <paramref name="pattern"/>.</param>
    /// <returns>Empty if the pattern demands no escape in this path, or does not match every reading of the rest.</returns>
    public static IReadOnlyList<Reading> InPattern(string path, string pattern, PathMatcher rule)
    {
        var masked = MaskDemandedEscapes(path, pattern, rule);
        if (masked == path || !StaysInPlace(path))
        {
            return [];
        }

        var readings = PathReadings.Escaped(masked);
        var staysInRule = readings.Count <= PathReadings.Limit && readings.All(read => rule.MatchesDecoded(DecodeUnmasked(read)));
        return staysInRule ? [.. readings.Select(read => new Reading(read.Replace(Mask, '%'), Hidden: read))] : [];
    }

    /// <summary>Whether no app can find a dot segment or an empty first segment in the path.</summary>
    private static bool StaysInPlace(string path) =>
        !EmptyFirstSegments.Any(start => path.StartsWith(start, StringComparison.OrdinalIgnoreCase))
        && !PathReadings.MayHaveDotSegment(path);

    /// <summary>
    /// Replaces one escape after the other with its stand-in. If the path still matches, a wildcard took the escape, so the client chose
    /// it, and the stand-in remains for the next tries. If not, the pattern demands the escape there.
    /// </summary>
    private static string MaskDemandedEscapes(string path, string pattern, PathMatcher rule)
    {
        var candidates =
            from probe in Probes
            where PathPatterns.Mentions(pattern, probe.Escape)
            from at in IndexesOf(path, probe.Escape)
            select (at, probe.StandIn);
        var masked = path.ToCharArray();
        var probed = path;
        foreach (var (at, standIn) in candidates.Take(MaxProbes))
        {
            var isLowerCase = char.IsAsciiLetterLower(path[at + 2]);
            var replacement = isLowerCase ? standIn.ToLowerInvariant() : standIn;
            var replaced = probed.Remove(at, replacement.Length).Insert(at, replacement);
            if (rule.Matches(replaced))
            {
                probed = replaced;
            }
            else
            {
                masked[at] = Mask;
            }
        }

        return new string(masked);
    }

    /// <summary>Decodes the client's escapes, and restores the masked ones.</summary>
    private static string DecodeUnmasked(string masked) => string.Join('%', masked.Split(Mask).Select(Uri.UnescapeDataString));

    private static IEnumerable<int> IndexesOf(string path, string escape)
    {
        var at = path.IndexOf(escape, StringComparison.OrdinalIgnoreCase);
        while (at >= 0)
        {
            yield return at;
            at = path.IndexOf(escape, at + escape.Length, StringComparison.OrdinalIgnoreCase);
        }
    }

    /// <param name="Path">With the spelled part as it is written.</param>
    /// <param name="Hidden">The same with that part hidden.</param>
    public sealed record Reading(string Path, string Hidden)
    {
        public bool IsAmbiguousOnlyByRule => PathReadings.IsUnambiguous(Hidden);
    }
}
