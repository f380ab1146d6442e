using System.Text.RegularExpressions;

namespace Konsul.Mesh.Model.Text;

/// <summary>
/// A compiled PathExact, PathPrefix or PathRegex. Requests are normalized before they are matched, so the first two are normalized the same
/// way: the rule <c>/%7Ebob</c> matches the path <c>/~bob</c>. A regular expression is used as written.
/// </summary>
public sealed class PathMatcher
{
    private readonly TextMatcher[] _spellings;
    private readonly TextMatcher[] _decoded = [];
    private readonly bool _hasEscapes;
    private readonly (string Exact, string Prefix, string Pattern, bool IgnoreCase) _rule;

    /// <summary>The first form that is not empty applies; with none, every path matches.</summary>
    /// <exception cref="FormatException">The pattern is invalid.</exception>
    public PathMatcher(string exact, string prefix, string pattern, bool ignoreCase)
    {
        _rule = (exact, prefix, pattern, ignoreCase);
        var (rule, isPrefix) = exact.Length > 0 ? (exact, false) : (prefix, true);
        if (rule.Length == 0)
        {
            _spellings = [TextMatcher.Of(pattern: pattern, ignoreCase: ignoreCase)];
            return;
        }

        var spellings = RequestPath.Spellings(rule, isPrefix);
        _hasEscapes = spellings.Any(s => s.Contains('%'));
        _spellings = [.. spellings.Select(Compile)];
        _decoded = [.. new[] { RequestPath.Decoded(rule, isPrefix), Uri.UnescapeDataString(rule) }.Distinct().Select(Compile)];

        TextMatcher Compile(string path) =>
            isPrefix ? TextMatcher.Of(prefix: path, ignoreCase: ignoreCase) : TextMatcher.Of(exact: path, ignoreCase: ignoreCase);
    }

    /// <summary>Every ASCII path that it matches starts with this, apart from case. Possibly empty.</summary>
    public string LiteralStart => _spellings is [var only] && !_hasEscapes ? only.LiteralStart : "";

    /// <param name="path">A request's path as it is routed and forwarded.</param>
    /// <exception cref="RegexMatchTimeoutException">The pattern took too long.</exception>
    public bool Matches(string path) => IsMatchedByAny(_spellings, _hasEscapes ? RequestPath.UpperCaseEscapes(path) : path);

    /// <summary>Like <see cref="Matches"/>, but also against the rule with its escapes decoded, and then its slashes merged.</summary>
    /// <param name="path">A request's path as an application might interpret it.</param>
    /// <exception cref="RegexMatchTimeoutException">The pattern took too long.</exception>
    public bool MatchesDecoded(string path) => Matches(path) || IsMatchedByAny(_decoded, path);

    /// <summary>Whether the paths that start with <paramref name="start"/> all match (true) or none does (false); null otherwise.</summary>
    internal bool? MatchesAll(string start)
    {
        var (exact, prefix, pattern, ignoreCase) = _rule;
        var comparison = ignoreCase ? StringComparison.OrdinalIgnoreCase : StringComparison.Ordinal;
        if (_decoded.Length == 0)
        {
            var literal = WrittenStart(pattern);
            var isBelow = start.StartsWith(literal, comparison);
            return pattern.Length == 0 || (isBelow && pattern.AsSpan(literal.Length) is ".*") ? true
                : isBelow || literal.StartsWith(start, comparison) ? null
                : false;
        }

        var (rule, isPrefix) = exact.Length > 0 ? (exact, false) : (prefix, true);
        if (isPrefix && Matches(start))
        {
            return true;
        }

        var upper = RequestPath.UpperCaseEscapes(start);
        var mayMatch = RequestPath.Spellings(rule, isPrefix).Append(RequestPath.Decoded(rule, isPrefix))
            .Any(s => s.StartsWith(start, comparison) || s.StartsWith(upper, comparison) || (isPrefix && start.StartsWith(s, comparison)));
        return mayMatch ? null : false;
    }

    private static bool IsMatchedByAny(TextMatcher[] spellings, string path)
    {
        foreach (var spelling in spellings)
        {
            if (spelling.Matches(path))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>The first characters of a pattern, as far as they are plain text with which every match starts.</summary>
    private static string WrittenStart(string pattern)
    {
        // An alternative may start differently, and a quantifier, even one after an inline comment, makes the character before it optional.
        var length = pattern.Contains('|') ? 0 : pattern.TakeWhile(c => char.IsAsciiLetterOrDigit(c) || c is '/' or '-' or '_').Count();
        var isLastOptional = length > 0 && pattern.AsSpan(length) is ['?' or '*' or '{' or '(', ..] or ['\\', 'Q', ..];
        return pattern[..(isLastOptional ? length - 1 : length)];
    }
}
