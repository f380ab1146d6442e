using System.Globalization;
using System.Text.RegularExpressions;

namespace Konsul.Mesh.Model.Text.Patterns;

/// <summary>
/// Translates a pattern in .NET's syntax to a Thompson NFA. .NET validates the pattern first, so this parser assumes that it is well
/// formed. Each rule returns an action that emits its instructions, which a counted repetition calls several times.
/// </summary>
internal sealed partial class NfaCompiler
{
    public const int MaxStates = 100_000;
    public const string TooLarge = "is too large after expanding its repetitions";
    public const string Unsupported = "uses lookaround, backreferences or another backtracking construct, which is not supported";

    /// <summary>More than a pattern of 1,024 characters can reach; protects the stack from longer stored ones.</summary>
    private const int MaxDepth = 600;

    private readonly string _pattern;
    private readonly Regex _validated;
    private readonly bool _captures;
    private readonly Dictionary<(string Source, RegexOptions Options), int> _classes = [];
    private RegexOptions _options;
    private int _at;
    private int _depth;
    private int _unnamedGroups;
    private int _quantifiers;
    private int _counted;
    private int _emitted;

    /// <exception cref="FormatException">The reason, to follow the pattern's name.</exception>
    public NfaCompiler(string pattern, bool ignoreCase, bool captures)
    {
        (_pattern, _captures, _options) = (pattern, captures, ignoreCase ? RegexOptions.IgnoreCase : RegexOptions.None);
        try
        {
            _validated = new Regex(pattern, RegexOptions.CultureInvariant);
        }
        catch (RegexParseException e)
        {
            throw new FormatException($"is not a valid regular expression: {e.Error} at position {e.Offset + 1}", e);
        }

        Captured(0, Alternation())();
        Emit(NfaOp.Match);
    }

    public List<NfaInstruction> Program { get; } = [];

    /// <summary>The distinct literals and classes, in the order of their numbers.</summary>
    public IEnumerable<(string Source, RegexOptions Options)> Classes => _classes.OrderBy(c => c.Value).Select(c => c.Key);

    public int[] GroupNumbers => field ??= _validated.GetGroupNumbers();

    /// <summary>Whether a counted repetition contains another quantifier, or is inside one.</summary>
    public bool NestsCounts { get; private set; }

    private char Next => _at < _pattern.Length ? _pattern[_at] : ')';

    private Action Alternation()
    {
        List<Action> branches = [Sequence()];
        while (Take('|'))
        {
            branches.Add(Sequence());
        }

        return () =>
        {
            List<int> exits = [];
            foreach (var branch in branches.SkipLast(1))
            {
                var split = Emit(NfaOp.Split);
                branch();
                exits.Add(Emit(NfaOp.Jump));
                EndSplit(split, lazy: false);
            }

            branches[^1]();
            exits.ForEach(exit => Program[exit] = new NfaInstruction(NfaOp.Jump, Program.Count));
        };
    }

    private Action Sequence()
    {
        List<Action> items = [];
        for (SkipComments(); Next is not ('|' or ')'); SkipComments())
        {
            items.Add(Quantified());
        }

        return () => items.ForEach(item =>
        {
            Count();
            item();
        });
    }

    private Action Quantified()
    {
        var (quantifiers, counted) = (_quantifiers, _counted);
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
        var isCounted = min > 1 || max is > 1 and < int.MaxValue;
        NestsCounts |= (isCounted && _quantifiers > quantifiers) || (max > 1 && _counted > counted);
        _quantifiers++;
        _counted += isCounted ? 1 : 0;
        SkipComments();
        var lazy = Take('?');
        return () => Repeat(body, min, max, lazy);

        static int Number(Group digits) => digits.Length == 0 ? int.MaxValue : int.Parse(digits.ValueSpan, CultureInfo.InvariantCulture);
    }

    private void Repeat(Action body, int min, int max, bool lazy)
    {
        List<int> splits = [];
        var (isOpen, last) = (max == int.MaxValue, 0);
        for (var i = 0; i < (isOpen ? Math.Max(min, 1) : max); i++)
        {
            Count();
            if (i >= min)
            {
                splits.Add(Emit(NfaOp.Split));
            }

            last = Program.Count;
            body();
        }

        if (isOpen)
        {
            var after = Program.Count + 1;
            Emit(NfaOp.Split, lazy ? after : last, lazy ? last : after);
        }

        splits.ForEach(split => EndSplit(split, lazy));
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
                return Assertion(multiline ? NfaOp.LineStart : NfaOp.TextStart);
            case '$':
                return Assertion(multiline ? NfaOp.LineEnd : NfaOp.TextEndOrFinalNewline);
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
                return Assertion(anchors[kind]);
            case '\\' when Backreference().Match(_pattern, _at) is { Success: true } reference
                && (!int.TryParse(reference.ValueSpan, CultureInfo.InvariantCulture, out var group) || GroupNumbers.Contains(group)):
                throw new FormatException(Unsupported);
            case '\\':
                Take(Escape());
                break;
        }

        var key = (_pattern[start.._at], _options & (RegexOptions.IgnoreCase | RegexOptions.Singleline));
        var number = _classes.TryAdd(key, _classes.Count) ? _classes.Count - 1 : _classes[key];
        return () => Emit(NfaOp.Class, number);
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

        var body = ++_depth <= MaxDepth ? Alternation() : throw new FormatException($"nests more than {MaxDepth} groups");
        (_at, _depth, _options) = (_at + 1, _depth - 1, outer);
        return number is { } captured ? Captured(captured, body) : body;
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

    private Action Captured(int group, Action body) => !_captures ? body : () =>
    {
        Emit(NfaOp.Save, 2 * group);
        body();
        Emit(NfaOp.Save, (2 * group) + 1);
    };

    private Action Assertion(NfaOp op) => () => Emit(op);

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

    private int Emit(NfaOp op, int x = 0, int y = 0)
    {
        Program.Add(Program.Count < MaxStates ? new NfaInstruction(op, x, y) : throw new FormatException(TooLarge));
        return Program.Count - 1;
    }

    /// <summary>Makes a split choose between the instructions after it and whatever is emitted next.</summary>
    private void EndSplit(int split, bool lazy) =>
        Program[split] = new NfaInstruction(NfaOp.Split, lazy ? Program.Count : split + 1, lazy ? split + 1 : Program.Count);

    /// <summary>Repeating an empty group takes time without emitting anything.</summary>
    private void Count()
    {
        if (++_emitted > 2 * MaxStates)
        {
            throw new FormatException(TooLarge);
        }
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
