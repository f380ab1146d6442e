using System.Text.RegularExpressions;

namespace Konsul.Mesh.Model.Text;

/// <summary>
/// A compiled PathExact, PathPrefix or PathRegex. Requests are normalized before they are matched, so the first two are normalized the same
/// way: the rule <c>/%7Ebob</c> matches the path <c>/~bob</c>. A regular expression is used as written.
/// </summary>
public sealed class PathMatcher
{
    private readonly TextMatcher[] _spellings;
    private readonly TextMatcher? _decoded;
    private readonly bool _hasEscapes;

    /// <summary>The first form that is not empty applies; with none, every path matches.</summary>
    /// <exception cref="FormatException">The pattern is invalid.</exception>
    public PathMatcher(string exact, string prefix, string pattern, bool ignoreCase)
    {
        var (rule, isPrefix) = exact.Length > 0 ? (exact, false) : (prefix, true);
        if (rule.Length == 0)
        {
            _spellings = [TextMatcher.Of(pattern: pattern, ignoreCase: ignoreCase)];
            return;
        }

        var spellings = RequestPath.Spellings(rule, isPrefix);
        _hasEscapes = spellings.Any(s => s.Contains('%'));
        _spellings = [.. spellings.Select(Compile)];
        _decoded = Compile(RequestPath.Decoded(rule, isPrefix));

        TextMatcher Compile(string path) =>
            isPrefix ? TextMatcher.Of(prefix: path, ignoreCase: ignoreCase) : TextMatcher.Of(exact: path, ignoreCase: ignoreCase);
    }

    /// <param name="path">A request's path as it is routed and forwarded.</param>
    /// <exception cref="RegexMatchTimeoutException">The pattern took too long.</exception>
    public bool Matches(string path)
    {
        path = _hasEscapes ? RequestPath.UpperCaseEscapes(path) : path;
        foreach (var spelling in _spellings)
        {
            if (spelling.Matches(path))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Like <see cref="Matches"/>, but also against the rule with every escape decoded and its slashes merged.</summary>
    /// <param name="path">A request's path as an application might interpret it.</param>
    /// <exception cref="RegexMatchTimeoutException">The pattern took too long.</exception>
    public bool MatchesDecoded(string path) => Matches(path) || _decoded?.Matches(path) == true;
}
