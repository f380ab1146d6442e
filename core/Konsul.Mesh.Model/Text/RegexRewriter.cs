using System.Text.RegularExpressions;
using Konsul.Mesh.Model.Text.Patterns;

namespace Konsul.Mesh.Model.Text;

/// <summary>Makes a new path from the groups of a pattern. Proxies and diagnosis both use it, so they agree.</summary>
/// <exception cref="FormatException">The pattern is invalid.</exception>
public sealed partial class RegexRewriter(string pattern, string substitution)
{
    private readonly NfaRegex _pattern =
        PathPatterns.CompileForNormalized(pattern, text => new NfaRegex(text, PatternSyntax.Re2, captures: true, isWhole: true));

    /// <summary>The first reference in the substitution to a group that the pattern lacks; null if there is none.</summary>
    public string? UnknownGroup =>
        Reference().Matches(substitution).FirstOrDefault(reference => NumberOf(reference) >= _pattern.GroupCount)?.Value;

    /// <returns>
    /// Null if the path must be refused. A group can turn "/app../secret" into "/static/../secret", which would leave the new prefix.
    /// </returns>
    public string? Apply(string path)
    {
        try
        {
            var groups = _pattern.Groups(path);
            if (groups.Length == 0)
                return path;

            var replaced = Reference().Replace(substitution, reference => groups.ElementAtOrDefault(NumberOf(reference)) ?? "");
            var absolute = replaced.StartsWith('/') ? replaced : $"/{replaced}";
            return HasParentSegment(absolute) ? null : absolute;
        }
        catch (RegexMatchTimeoutException)
        {
            return null;
        }
    }

    private static int NumberOf(Match reference) => reference.ValueSpan[1] - '0';

    /// <summary>In any spelling that an app may read as one.</summary>
    private static bool HasParentSegment(string path) => Uri.UnescapeDataString(path).Split('/', '\\', ';').Contains("..");

    [GeneratedRegex(@"\$[0-9]")]
    private static partial Regex Reference();
}
