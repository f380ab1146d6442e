namespace Konsul.Mesh.Model.Text;

/// <summary>The Gateway API's host names: an exact name, "*.domain" for subdomains of any depth, or "" for all.</summary>
public static class HostPatterns
{
    public static bool IsValid(string pattern) =>
        Names.IsHostName(pattern is ['*', '.', .. var domain] ? domain : pattern) && !pattern.Any(char.IsUpper);

    /// <returns>Null if they have no name in common.</returns>
    public static string? Intersect(string a, string b) => Covers(a, b) ? b : Covers(b, a) ? a : null;

    /// <summary>The other patterns that cover this one, the most specific first.</summary>
    public static IEnumerable<string> Wider(string pattern)
    {
        for (var dot = pattern.IndexOf('.', pattern is ['*', '.', ..] ? 2 : 0); dot >= 0; dot = pattern.IndexOf('.', dot + 1))
            yield return $"*{pattern.AsSpan(dot)}";
        if (pattern.Length > 0)
            yield return "";
    }

    private static bool Covers(string pattern, string other) =>
        pattern.Length == 0 || pattern == other || (pattern[0] == '*' && other.AsSpan().EndsWith(pattern.AsSpan(1)));
}
