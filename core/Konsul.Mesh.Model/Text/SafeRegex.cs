using System.Text.RegularExpressions;
using Konsul.Mesh.Model.Text.Patterns;

namespace Konsul.Mesh.Model.Text;

/// <summary>
/// Compiles user-supplied regular expressions for linear-time matching, with RE2's meaning. A pattern that RE2 rejects keeps the meaning
/// that .NET gave it in earlier releases, unless it needs backtracking or would produce a very large automaton.
/// </summary>
public static class SafeRegex
{
    public const int MaxLength = 1024;

    /// <summary>Distinct characters and classes in a new pattern, see <see cref="RegexBudget"/>. All of printable ASCII fits.</summary>
    public const int MaxClasses = 128;

    /// <summary>RE2's bound for one counted repetition.</summary>
    private const int MaxRepeat = 1000;

    /// <summary>Atoms of the pattern with all counted repetitions written out; nested ones multiply.</summary>
    private const long MaxAtoms = 20_000;

    private static readonly Regex Repeat = new(@"\G\{([0-9]{1,9})(?:,([0-9]{0,9}))?\}", RegexOptions.CultureInvariant);

    /// <summary>Null for a pattern that can be compiled, else the reason in words.</summary>
    public static string? Check(string pattern)
    {
        if (pattern.Length > MaxLength)
        {
            return $"is longer than {MaxLength} characters";
        }

        try
        {
            var mayBeTooLarge = NfaRegex.Of(pattern) is { Syntax: PatternSyntax.DotNet } or { States: > (int)MaxAtoms };
            return mayBeTooLarge && Atoms(pattern) > MaxAtoms ? NfaBuilder.TooLarge : null;
        }
        catch (FormatException e)
        {
            return e.Message;
        }
    }

    /// <summary>Why RE2 rejects the pattern, to follow its name; null if it does not.</summary>
    public static string? WhyNotRe2(string pattern)
    {
        try
        {
            _ = new NfaRegex(pattern, PatternSyntax.Re2);
            return null;
        }
        catch (FormatException e)
        {
            return e.Message;
        }
    }

    /// <summary>Compiles a pattern that must match the whole text, as Consul's route patterns do.</summary>
    /// <exception cref="FormatException">With the reason of <see cref="Check"/>.</exception>
    public static WholeTextRegex CompileWhole(string pattern, bool ignoreCase = false) => Check(pattern) is { } wrong
        ? throw new FormatException($"the pattern {wrong}")
        : new WholeTextRegex(pattern, ignoreCase);

    /// <summary>Counts atoms without understanding more than groups, classes and escapes; stops early at too many.</summary>
    private static long Atoms(string pattern)
    {
        var groups = new Stack<long>([0]);
        var last = 0L;
        for (var at = 0; at < pattern.Length;)
        {
            switch (pattern[at])
            {
                case '(':
                    groups.Push(0);
                    (last, at) = (0, at + 1);
                    continue;
                case ')' when groups.Count > 1:
                    last = groups.Pop();
                    at++;
                    break;
                case '{' when Repeat.Match(pattern, at) is { Success: true } repeat:
                    var count = Math.Max(int.Parse(repeat.Groups[1].ValueSpan), repeat.Groups[2].Length > 0 ? int.Parse(repeat.Groups[2].ValueSpan) : 1);
                    at += repeat.Length;
                    groups.Push(groups.Pop() + (last * (Math.Max(count, 1) - 1)));
                    last *= Math.Max(count, 1);
                    if (count > MaxRepeat || groups.Peek() > MaxAtoms)
                    {
                        return long.MaxValue;
                    }

                    continue;
                case '[':
                    var end = pattern.IndexOf(']', Math.Min(at + 2, pattern.Length));
                    (last, at) = (1, end < 0 ? pattern.Length : end + 1);
                    break;
                default:
                    (last, at) = (1, at + (pattern[at] == '\\' ? 2 : 1));
                    break;
            }

            groups.Push(groups.Pop() + last);
        }

        return groups.Sum();
    }
}
