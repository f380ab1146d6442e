using System.Text.RegularExpressions;
using Konsul.Mesh.Model.Text.Patterns;

namespace Konsul.Mesh.Model.Text;

/// <summary>
/// Limits what all the regular expressions of one request may cost. It applies before a write is proposed and never to stored data,
/// which an earlier release may have accepted. Not thread-safe.
/// </summary>
public sealed partial class RegexBudget
{
    /// <summary>
    /// Proxies up to 0.4.0 use .NET's NonBacktracking engine, which needs time and memory quadratic in a pattern's classes: about 2 KiB
    /// per unit.
    /// </summary>
    private const int MaxComplexity = 65_536;
    private const int MinClasses = 8;

    /// <summary>Without regard to case, .NET visits every character of a range: up to a millisecond each.</summary>
    private const int MaxWideRanges = 64;

    private int _wideRanges;
    private int _complexity;
    private int _states;

    /// <exception cref="FormatException">The reason, to follow the pattern's name ("is longer than ...").</exception>
    public NfaRegex Compile(string pattern)
    {
        if (pattern.Length > SafeRegex.MaxLength)
        {
            throw new FormatException($"is longer than {SafeRegex.MaxLength} characters");
        }

        if (IgnoresCase().IsMatch(pattern) && (_wideRanges += WideRangeEnd().Count(pattern)) > MaxWideRanges)
        {
            throw new FormatException($"exceeds the {MaxWideRanges} case-insensitive ranges beyond Latin-1 allowed in one request");
        }

        var regex = NfaRegex.Of(pattern);
        if (regex.Classes > SafeRegex.MaxClasses)
        {
            throw new FormatException($"has more than {SafeRegex.MaxClasses} distinct characters and character classes");
        }

        var classes = Math.Max(regex.Classes, MinClasses);
        (_complexity, _states) = (_complexity + (classes * classes), _states + regex.States);
        return _complexity <= MaxComplexity && _states <= NfaBuilder.MaxStates
            ? regex
            : throw new FormatException("exceeds the total complexity allowed for the regular expressions of one request");
    }

    /// <summary>The same for a pattern that proxies will match. Those of earlier releases must accept it too.</summary>
    /// <exception cref="FormatException">The reason, to follow the pattern's name.</exception>
    public void CompileForProxies(string pattern)
    {
        if (SafeRegex.CheckForEarlierReleases(pattern, Compile(pattern)) is { } wrong)
        {
            throw new FormatException(wrong);
        }
    }

    [GeneratedRegex(@"\(\?[-+mnsxMNSX]*[iI]")]
    private static partial Regex IgnoresCase();

    [GeneratedRegex(@"-(?:\\u|\\?[^\x00-\xFF])")]
    private static partial Regex WideRangeEnd();
}
