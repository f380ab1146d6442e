using System.Text.RegularExpressions;
using Konsul.Mesh.Model.Text.Patterns;

namespace Konsul.Mesh.Model.Text;

/// <summary>
/// Limits what all the regular expressions of one request may cost. It applies before a write is proposed and never to stored data,
/// which an earlier release may have accepted. Not thread-safe.
/// </summary>
public sealed partial class RegexBudget
{
    /// <summary>Without regard to case, .NET visits every character of a range: up to a millisecond each.</summary>
    private const int MaxWideRanges = 64;

    /// <summary>A large Unicode class takes up to 0.1 ms to compile, but only one state. A typical path pattern has 14 classes.</summary>
    private const int MaxTotalClasses = 16_384;

    private int _wideRanges;
    private int _classes;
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

        _classes += regex.Classes;
        _states += regex.States;
        return _classes <= MaxTotalClasses && _states <= NfaBuilder.MaxStates
            ? regex
            : throw new FormatException("exceeds the total complexity allowed for the regular expressions of one request");
    }

    [GeneratedRegex(@"\(\?[-+mnsxMNSX]*[iI]")]
    private static partial Regex IgnoresCase();

    [GeneratedRegex(@"-(?:\\u|\\?[^\x00-\xFF])")]
    private static partial Regex WideRangeEnd();
}
