using System.Text;
using System.Text.RegularExpressions;

namespace Konsul.Mesh.Model.Text.Patterns;

/// <summary>A regular expression that must match the whole text, as in routes and intentions. Thread-safe.</summary>
public sealed class WholeTextRegex
{
    /// <summary>A shorter text, such as most paths, is not worth the memory of a <see cref="LazyDfa"/>.</summary>
    private const int MinDfaLength = 64;

    private readonly NfaRegex _nfa;

    /// <exception cref="FormatException">The reason, to follow the pattern's name.</exception>
    internal WholeTextRegex(string pattern, bool ignoreCase)
    {
        _nfa = NfaRegex.Of(pattern, ignoreCase, isWhole: true);
        LiteralStart = FindLiteralStart(_nfa);
    }

    /// <summary>Every ASCII text that it matches starts with this, apart from case. Possibly empty.</summary>
    public string LiteralStart { get; }

    /// <exception cref="RegexMatchTimeoutException">It took more than <see cref="NfaRegex.DefaultSteps"/>.</exception>
    public bool IsMatch(string text)
    {
        if (!Ascii.IsValid(text))
        {
            return _nfa.IsMatch(text);
        }

        if (!text.StartsWith(LiteralStart, StringComparison.OrdinalIgnoreCase))
        {
            return false;
        }

        var byDfa = text.Length >= MinDfaLength && !text.Contains('\n') ? LazyDfa.TryMatch(_nfa, text) : null;
        return byDfa ?? _nfa.IsMatch(text);
    }

    /// <summary>Every match passes through the instructions before the program's first branch, in their order.</summary>
    private static string FindLiteralStart(NfaRegex nfa)
    {
        var start = new StringBuilder();
        foreach (var instruction in nfa.Program)
        {
            if (instruction.Op == NfaOp.Class && nfa.ClassOf(instruction.X).OnlyAsciiMember() is { } literal)
            {
                start.Append(literal);
            }
            else if (instruction.Op != NfaOp.TextStart)
            {
                break;
            }
        }

        return start.ToString();
    }
}
