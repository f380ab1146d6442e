using System.Text.RegularExpressions;

namespace Konsul.Mesh.Model.Text;

/// <summary>
/// A compiled PathExact, PathPrefix or PathRegex. Requests are normalized before they are matched, so the first two are normalized the same
/// way: the rule <c>/%7Ebob</c> matches the path <c>/~bob</c>. Of a regular expression, only the escapes are normalized, by
/// <see cref="PathPatterns"/>.
/// </summary>
public sealed class PathMatcher
{
    private readonly TextMatcher[] _spellings;
    private readonly TextMatcher[] _decoded = [];
    private readonly PatternStart? _start;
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
            var written = TextMatcher.Of(pattern: pattern, ignoreCase: ignoreCase);
            _spellings = [written];
            if (pattern.Contains('%'))
            {
                _start = PatternStart.Of(written, ignoreCase);
                _spellings = [PathPatterns.CompileForNormalized(pattern, CompileDerived)];
                _decoded = PathPatterns.CompileForDecoded(pattern, CompileDerived) is { } forDecoded ? [forDecoded] : [];
            }

            return;
        }

        var spellings = RequestPath.Spellings(rule, isPrefix);
        _hasEscapes = spellings.Any(s => s.Contains('%'));
        _spellings = [.. spellings.Select(Compile)];
        _decoded = [.. RequestPath.DecodedForms(rule, isPrefix).Select(Compile)];

        TextMatcher Compile(string path) =>
            isPrefix ? TextMatcher.Of(prefix: path, ignoreCase: ignoreCase) : TextMatcher.Of(exact: path, ignoreCase: ignoreCase);

        TextMatcher CompileDerived(string derived) => TextMatcher.OfDerived(derived, ignoreCase);
    }

    /// <summary>Every ASCII path that it matches starts with this, apart from case. Possibly empty.</summary>
    public string LiteralStart => _spellings is [var only] && !_hasEscapes ? only.LiteralStart : "";

    internal bool IsPattern => _rule is { Exact: "", Prefix: "", Pattern: not "" };

    /// <param name="path">A request's path as it is routed and forwarded.</param>
    /// <exception cref="RegexMatchTimeoutException">The pattern took too long.</exception>
    public bool Matches(string path) => IsMatchedByAny(_spellings, _hasEscapes ? RequestPath.UpperCaseEscapes(path) : path);

    /// <summary>Like <see cref="Matches"/>, but also against the rule with its escapes decoded, and then its slashes merged.</summary>
    /// <param name="path">A request's path as an application might interpret it.</param>
    /// <exception cref="RegexMatchTimeoutException">The pattern took too long.</exception>
    public bool MatchesDecoded(string path) => Matches(path) || IsMatchedByAny(_decoded, path);

    /// <summary>Whether it matches a reading, however much of it the app decodes.</summary>
    /// <exception cref="RegexMatchTimeoutException">The pattern took too long.</exception>
    internal bool MatchesReading(PathReading reading)
    {
        if (Matches(reading.Escaped) || MatchesDecoded(reading.Decoded))
        {
            return true;
        }

        // A literal path is also compiled fully decoded. A pattern keeps its %2F, so /a%2Fb/@c needs this form to match /a%2Fb/%40c.
        return IsPattern && reading.DecodedWithinSegments != reading.Decoded && MatchesDecoded(reading.DecodedWithinSegments);
    }

    /// <summary>Whether a decoded path is what an app makes of one that the pattern matches. Only for rules that restrict.</summary>
    /// <exception cref="RegexMatchTimeoutException">The pattern took too long.</exception>
    internal bool MatchesRespelled(string decoded) => _start is not null && _start.Respell(decoded).Any(MatchesDecoded);

    /// <summary>The readings of a path in which what the rule spells stays as it is written. See <see cref="SpelledPath"/>.</summary>
    /// <returns>Empty unless the rule matches the path, spells something ambiguous in it, and holds every reading of the rest.</returns>
    /// <exception cref="RegexMatchTimeoutException">The pattern took too long.</exception>
    internal IReadOnlyList<SpelledPath.Reading> SpelledReadings(string path)
    {
        if (IsPattern)
        {
            var maySpell = _rule.Pattern.Contains('%') && Matches(path);
            return maySpell ? SpelledPath.InPattern(path, _rule.Pattern, this) : [];
        }

        var upper = RequestPath.UpperCaseEscapes(path);
        if (_spellings.FirstOrDefault(candidate => candidate.Matches(upper)) is not { } spelling)
        {
            return [];
        }

        var spellsWholePath = _rule.Exact.Length > 0;
        return spellsWholePath ? [new(path, Hidden: "/")] : SpelledPath.AfterPrefix(path, spelling.LiteralStart.Length);
    }

    /// <summary>Whether the paths that start with <paramref name="start"/> all match (true) or none does (false); null otherwise.</summary>
    internal bool? MatchesAll(string start)
    {
        var (exact, prefix, pattern, ignoreCase) = _rule;
        var comparison = ignoreCase ? StringComparison.OrdinalIgnoreCase : StringComparison.Ordinal;
        if (exact.Length == 0 && prefix.Length == 0)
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
