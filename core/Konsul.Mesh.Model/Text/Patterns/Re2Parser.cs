using System.Globalization;
using System.Text.RegularExpressions;

namespace Konsul.Mesh.Model.Text.Patterns;

/// <summary>Parses RE2's syntax (https://github.com/google/re2/wiki/Syntax), which Consul, Envoy and the Gateway API use.</summary>
internal sealed partial class Re2Parser
{
    /// <summary>For one counted repetition, and for the product of nested ones.</summary>
    private const int MaxRepeat = 1000;

    private readonly PatternCursor _cursor;
    private readonly NfaBuilder _nfa;
    private Flags _flags;
    private int _depth;
    private int _groups;

    private Re2Parser(string pattern, bool ignoreCase, NfaBuilder nfa) =>
        (_cursor, _nfa, _flags) = (new(pattern), nfa, ignoreCase ? Flags.IgnoreCase : Flags.None);

    [Flags]
    private enum Flags
    {
        None = 0,
        IgnoreCase = 1,
        Multiline = 2,
        DotMatchesNewline = 4,
        Ungreedy = 8,
    }

    /// <exception cref="FormatException">The reason, to follow the pattern's name.</exception>
    public static ParsedPattern Parse(string pattern, bool ignoreCase, NfaBuilder nfa)
    {
        var parser = new Re2Parser(pattern, ignoreCase, nfa);
        var whole = parser.Alternation();
        return parser._cursor.Take(")")
            ? throw parser._cursor.Error("unexpected )")
            : new(whole.Emit, [.. Enumerable.Range(0, parser._groups + 1)]);
    }

    private static Part Join(List<Part> parts, Func<List<Action>, Action> combine) =>
        new(combine(parts.ConvertAll(part => part.Emit)))
        {
            Repeats = parts.Select(part => part.Repeats).DefaultIfEmpty(1).Max(),
            Height = parts.Select(part => part.Height).DefaultIfEmpty().Max(),
        };

    private static FormatException TooDeep() => new($"nests more than {NfaBuilder.MaxDepth} groups");

    private Part Alternation()
    {
        List<Part> branches = [Sequence()];
        while (_cursor.Take("|"))
        {
            branches.Add(Sequence());
        }

        return Join(branches, _nfa.Alternation);
    }

    /// <summary>A quantifier applies to the last part, even across flags and an empty quotation, which are not parts.</summary>
    private Part Sequence()
    {
        List<Part> parts = [];
        var followsQuantifier = false;
        while (!_cursor.IsAtEnd && !_cursor.Sees("|") && !_cursor.Sees(")"))
        {
            if (_cursor.Take(Quantifier()) is not { } quantifier)
            {
                AddAtoms(parts);
                followsQuantifier = false;
                continue;
            }

            if (parts.Count == 0 || followsQuantifier)
            {
                throw _cursor.Error("nothing to repeat");
            }

            parts[^1] = Repeat(parts[^1], quantifier);
            followsQuantifier = true;
        }

        return Join(parts, _nfa.Sequence);
    }

    private Part Repeat(Part body, Match quantifier)
    {
        var (min, max) = quantifier.Value[0] switch
        {
            '*' => (0, NfaBuilder.Unbounded),
            '+' => (1, NfaBuilder.Unbounded),
            '?' => (0, 1),
            _ => (Count("min"), Count(quantifier.Groups["max"].Success ? "max" : "min")),
        };
        var count = Math.Max(1, max == NfaBuilder.Unbounded ? min : max);
        if (min > max || (long)count * body.Repeats > MaxRepeat)
        {
            throw _cursor.Error($"repetition counts must ascend and multiply to at most {MaxRepeat}");
        }

        var isLazy = quantifier.Groups["lazy"].Success != _flags.HasFlag(Flags.Ungreedy);
        var emit = body.Height < NfaBuilder.MaxDepth ? _nfa.Repetition(body.Emit, min, max, isLazy) : throw TooDeep();
        return new(emit)
        {
            Repeats = count * body.Repeats,
            Height = body.Height + 1,
        };

        int Count(string name) => quantifier.Groups[name] is { Length: > 0 } digits
            ? int.Parse(digits.ValueSpan, CultureInfo.InvariantCulture)
            : NfaBuilder.Unbounded;
    }

    private void AddAtoms(List<Part> parts)
    {
        if (_cursor.Take(@"\Q"))
        {
            while (!_cursor.IsAtEnd && !_cursor.Take(@"\E"))
            {
                var literal = _cursor.TakeCodePoint();
                parts.Add(Class($"quoted {literal}", ClassParser().Literal(literal)));
            }
        }
        else if (_cursor.Take(FlagsOnly()) is { } flags)
        {
            SetFlags(flags);
        }
        else
        {
            parts.Add(_cursor.Take("(") ? Group() : Anchor() ?? Class());
        }
    }

    private Part Group()
    {
        var outer = _flags;
        int? number = null;
        if (_cursor.Take(GroupFlags()) is { } flags)
        {
            SetFlags(flags);
        }
        else
        {
            var captures = _cursor.Take(GroupName()) is not null || !_cursor.Take("?");
            number = captures ? ++_groups : throw _cursor.Error("unsupported kind of group");
        }

        var body = ++_depth <= NfaBuilder.MaxDepth ? Alternation() : throw TooDeep();
        if (!_cursor.Take(")"))
        {
            throw _cursor.Error("missing )");
        }

        (_depth, _flags) = (_depth - 1, outer);
        return body with { Emit = number is { } n ? _nfa.Captured(n, body.Emit) : body.Emit };
    }

    private void SetFlags(Match change)
    {
        _flags = (_flags | Of(change.Groups["on"].Value)) & ~Of(change.Groups["off"].Value);

        static Flags Of(string letters) => letters.Aggregate(Flags.None, (flags, letter) => flags | letter switch
        {
            'i' => Flags.IgnoreCase,
            'm' => Flags.Multiline,
            's' => Flags.DotMatchesNewline,
            _ => Flags.Ungreedy,
        });
    }

    private Part? Anchor() => (_cursor.Take(AnchorName())?.Value, _flags.HasFlag(Flags.Multiline)) switch
    {
        (null, _) => null,
        ("^", true) => new(_nfa.Assertion(NfaOp.LineStart)),
        ("$", true) => new(_nfa.Assertion(NfaOp.LineEnd)),
        ("^" or @"\A", _) => new(_nfa.Assertion(NfaOp.TextStart)),
        ("$" or @"\z", _) => new(_nfa.Assertion(NfaOp.TextEnd)),
        (@"\b", _) => new(_nfa.Assertion(NfaOp.WordBoundary)),
        _ => new(_nfa.Assertion(NfaOp.NotWordBoundary)),
    };

    private Part Class()
    {
        var (start, matchesNewline) = (_cursor.Position, _flags.HasFlag(Flags.DotMatchesNewline));
        var contains = _cursor.Take(".") ? c => matchesNewline || c != '\n' : ClassParser().Parse();
        return Class(_cursor.Since(start), contains);
    }

    private Part Class(string source, Func<int, bool> contains)
    {
        var key = $"{(int)(_flags & (Flags.IgnoreCase | Flags.DotMatchesNewline))} {source}";
        return new(_nfa.Class(key, () => new CharacterClass(contains)));
    }

    private Re2ClassParser ClassParser() => new(_cursor, _flags.HasFlag(Flags.IgnoreCase));

    /// <summary>Braces around anything else, such as a number with a leading zero, are literals.</summary>
    [GeneratedRegex(@"\G(?:[*+?]|\{(?<min>0|[1-9][0-9]{0,8})(?:,(?<max>0|[1-9][0-9]{0,8}|))?\})(?<lazy>\?)?")]
    private static partial Regex Quantifier();

    [GeneratedRegex(@"\G\(\?(?<on>[imsU]*)(?:-(?<off>[imsU]+))?\)")]
    private static partial Regex FlagsOnly();

    [GeneratedRegex(@"\G\?(?<on>[imsU]*)(?:-(?<off>[imsU]+))?:")]
    private static partial Regex GroupFlags();

    [GeneratedRegex(@"\G\?P?<\w+>")]
    private static partial Regex GroupName();

    [GeneratedRegex(@"\G(?:[$^]|\\[AzbB])")]
    private static partial Regex AnchorName();

    private sealed record Part(Action Emit)
    {
        /// <summary>The largest product of nested repetition counts.</summary>
        public int Repeats { get; init; } = 1;

        /// <summary>How many repetitions are nested.</summary>
        public int Height { get; init; }
    }
}
