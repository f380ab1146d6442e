using System.Globalization;
using System.Text.RegularExpressions;

namespace Konsul.Mesh.Model.Text.Patterns;

/// <summary>
/// Parses .NET's syntax, which earlier releases used for every pattern. .NET validates the pattern first, so this parser assumes that it
/// is well formed.
/// </summary>
internal sealed partial class DotNetParser
{
    public const string Unsupported = "uses lookaround, backreferences or another backtracking construct, which is not supported";

    private readonly string _pattern;
    private readonly Regex _validated;
    private readonly NfaBuilder _nfa;
    private RegexOptions _options;
    private int _at;
    private int _depth;
    private int _unnamedGroups;

    private DotNetParser(string pattern, bool ignoreCase, NfaBuilder nfa)
    {
        (_pattern, _nfa, _options) = (pattern, nfa, ignoreCase ? RegexOptions.IgnoreCase : RegexOptions.None);
        try
        {
            _validated = new Regex(pattern, RegexOptions.CultureInvariant);
        }
        catch (RegexParseException e)
        {
            throw new FormatException($"is not a valid regular expression: {e.Error} at position {e.Offset + 1}", e);
        }
    }

    private int[] GroupNumbers => field ??= _validated.GetGroupNumbers();

    private char Next => _at < _pattern.Length ? _pattern[_at] : ')';

    /// <exception cref="FormatException">The reason, to follow the pattern's name.</exception>
    public static ParsedPattern Parse(string pattern, bool ignoreCase, NfaBuilder nfa)
    {
        var parser = new DotNetParser(pattern, ignoreCase, nfa);
        var emit = parser.Alternation();
        return new(emit, parser.GroupNumbers);
    }

    private Action Alternation()
    {
        List<Action> branches = [Sequence()];
        while (Take('|'))
        {
            branches.Add(Sequence());
        }

        return _nfa.Alternation(branches);
    }

    private Action Sequence()
    {
        List<Action> items = [];
        for (SkipComments(); Next is not ('|' or ')'); SkipComments())
        {
            items.Add(Quantified());
        }

        return _nfa.Sequence(items);
    }

    private Action Quantified()
    {
        var body = Atom();
        SkipComments();
        if (Take(Quantifier()) is not { } quantifier)
        {
            return body;
        }

        var (min, max) = quantifier.Value switch
        {
            "*" => (0, int.MaxValue),
            "+" => (1, int.MaxValue),
            "?" => (0, 1),
            _ => (Number(quantifier.Groups["min"]), Number(quantifier.Groups[quantifier.Groups["max"].Success ? "max" : "min"])),
        };
        SkipComments();
        var lazy = Take('?');
        return _nfa.Repetition(body, min, max, lazy);

        static int Number(Group digits) => digits.Length == 0 ? int.MaxValue : int.Parse(digits.ValueSpan, CultureInfo.InvariantCulture);
    }

    private Action Atom()
    {
        var start = _at++;
        var multiline = _options.HasFlag(RegexOptions.Multiline);
        switch (_pattern[start])
        {
            case '(':
                return Group();
            case '^':
                return _nfa.Assertion(multiline ? NfaOp.LineStart : NfaOp.TextStart);
            case '$':
                return _nfa.Assertion(multiline ? NfaOp.LineEnd : NfaOp.TextEndOrFinalNewline);
            case '[':
                do
                {
                    _at = _pattern.IndexOf(']', _at) + 1;
                }
                while (!IsClass(_pattern[start.._at]));
                break;
            case '\\' when "AzZbB".IndexOf(Next, StringComparison.Ordinal) is >= 0 and var kind:
                _at++;
                NfaOp[] anchors = [NfaOp.TextStart, NfaOp.TextEnd, NfaOp.TextEndOrFinalNewline, NfaOp.WordBoundary, NfaOp.NotWordBoundary];
                return _nfa.Assertion(anchors[kind]);
            case '\\' when Backreference().Match(_pattern, _at) is { Success: true } reference
                && (!int.TryParse(reference.ValueSpan, CultureInfo.InvariantCulture, out var group) || GroupNumbers.Contains(group)):
                throw new FormatException(Unsupported);
            case '\\':
                Take(Escape());
                break;
        }

        var (source, options) = (_pattern[start.._at], _options & (RegexOptions.IgnoreCase | RegexOptions.Singleline));
        return _nfa.Class($"{(int)options} {source}", () => ClassOf(source, options));
    }

    /// <summary>.NET decides what a class contains, as it did when it matched these patterns.</summary>
    public static CharacterClass ClassOf(string source, RegexOptions options)
    {
        if (source is [not '.' and var literal] && !options.HasFlag(RegexOptions.IgnoreCase))
        {
            return new(c => c == literal);
        }

        var regex = new Regex(source is [not '.'] ? Regex.Escape(source) : source, options | RegexOptions.CultureInvariant);
        return new(c => regex.IsMatch([(char)c]));
    }

    /// <summary>A class ends at the first bracket at which .NET accepts it; its rules for subtraction and "[]" are intricate.</summary>
    private static bool IsClass(string text)
    {
        try
        {
            _ = new Regex(text, RegexOptions.CultureInvariant);
            return true;
        }
        catch (RegexParseException)
        {
            return false;
        }
    }

    private Action Group()
    {
        var outer = _options;
        int? number = null;
        if (!Take('?'))
        {
            number = _options.HasFlag(RegexOptions.ExplicitCapture) ? null : ++_unnamedGroups;
        }
        else if (Take(GroupName()) is { } name)
        {
            number = _validated.GroupNumberFromName(name.Value[1..^1]);
        }
        else
        {
            var flags = Take(Flags()) ?? throw new FormatException(Unsupported);
            SetOptions(flags.Value[..^1]);
            if (flags.Value[^1] == ')')
            {
                // These options last until the enclosing group ends.
                return static () => { };
            }
        }

        var body = ++_depth <= NfaBuilder.MaxDepth
            ? Alternation()
            : throw new FormatException($"nests more than {NfaBuilder.MaxDepth} groups");
        (_at, _depth, _options) = (_at + 1, _depth - 1, outer);
        return number is { } captured ? _nfa.Captured(captured, body) : body;
    }

    private void SetOptions(string flags)
    {
        var enable = true;
        foreach (var flag in flags.ToLowerInvariant())
        {
            var option = flag switch
            {
                'i' => RegexOptions.IgnoreCase,
                'm' => RegexOptions.Multiline,
                'n' => RegexOptions.ExplicitCapture,
                's' => RegexOptions.Singleline,
                'x' => RegexOptions.IgnorePatternWhitespace,
                _ => RegexOptions.None,
            };
            enable = flag == '+' || (flag != '-' && enable);
            _options = enable ? _options | option : _options & ~option;
        }
    }

    private void SkipComments() => Take(_options.HasFlag(RegexOptions.IgnorePatternWhitespace) ? CommentsAndSpace() : Comments());

    private bool Take(char c)
    {
        var isNext = Next == c;
        _at += isNext ? 1 : 0;
        return isNext;
    }

    private Match? Take(Regex token)
    {
        var match = token.Match(_pattern, _at);
        _at += match.Length;
        return match.Success ? match : null;
    }

    [GeneratedRegex(@"\G(?:[*+?]|\{(?<min>[0-9]+)(?:,(?<max>[0-9]*))?\})")]
    private static partial Regex Quantifier();

    [GeneratedRegex(@"\G(?:[Gk]|<\w+>|'\w+'|[1-9][0-9]*)")]
    private static partial Regex Backreference();

    [GeneratedRegex(@"\G(?:[pP]\{[^}]*\}|x..|u....|c.|[0-7]{1,3}|.)", RegexOptions.Singleline)]
    private static partial Regex Escape();

    [GeneratedRegex(@"\G(?:<\w+>|'\w+')")]
    private static partial Regex GroupName();

    [GeneratedRegex(@"\G[-+imnsxIMNSX]*[:)]")]
    private static partial Regex Flags();

    [GeneratedRegex(@"\G(?:\(\?#[^)]*\))*")]
    private static partial Regex Comments();

    [GeneratedRegex(@"\G(?:\(\?#[^)]*\)|[ \t\n\f\r]|#[^\n]*)*")]
    private static partial Regex CommentsAndSpace();
}
