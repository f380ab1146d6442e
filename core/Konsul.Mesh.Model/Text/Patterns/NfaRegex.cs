using System.Buffers;
using System.Text;
using System.Text.RegularExpressions;

namespace Konsul.Mesh.Model.Text.Patterns;

/// <summary>
/// A regular expression matched by NFA simulation (Pike's VM): at most states × characters steps, in memory proportional to the states.
/// .NET's NonBacktracking engine keeps about half a megabyte for an ordinary pattern, and neither its construction nor one step of it is
/// bounded: with <c>((.{0,9}a){0,9}b){0,9}c</c> it allocates hundreds of megabytes on 256 characters. Thread-safe.
/// </summary>
public sealed class NfaRegex
{
    /// <summary>For one match of a stored pattern against a request's text.</summary>
    public const long DefaultSteps = 10_000_000;

    private const int BytesPerCharacter = 200;
    private const int BytesPerState = 48;
    private const int BytesPerDotNetClass = 2048;

    private static readonly CharacterClass AsciiWord = new(Re2NamedClasses.Perl('w')!);
    private static readonly Lazy<CharacterClass> UnicodeWord = new(() => DotNetParser.ClassOf(@"[\w\u200C\u200D]", RegexOptions.None));

    private readonly NfaInstruction[] _program;
    private readonly Lazy<CharacterClass>[] _classes;
    private readonly int[] _groups;

    /// <param name="isWhole">Whether a match must span the text.</param>
    /// <exception cref="FormatException">The reason, to follow the pattern's name ("is not a valid ...").</exception>
    public NfaRegex(string pattern, PatternSyntax syntax, bool ignoreCase = false, bool captures = false, bool isWhole = false)
    {
        var nfa = new NfaBuilder(captures);
        var parsed = syntax == PatternSyntax.Re2 ? Re2Parser.Parse(pattern, ignoreCase, nfa) : DotNetParser.Parse(pattern, ignoreCase, nfa);
        nfa.Finish(parsed.Emit, isWhole);
        (_program, _classes, _groups) = ([.. nfa.Program], [.. nfa.Classes], captures ? parsed.Groups : []);
        Syntax = syntax;
        var inDotNet = syntax == PatternSyntax.DotNet ? Classes * BytesPerDotNetClass : 0;
        Bytes = (pattern.Length * BytesPerCharacter) + (States * BytesPerState) + inDotNet;
    }

    public PatternSyntax Syntax { get; }

    public int States => _program.Length;

    /// <summary>Including the whole match; 0 if compiled without captures.</summary>
    public int GroupCount => _groups.Length;

    /// <summary>Distinct literal characters and character classes.</summary>
    public int Classes => _classes.Length;

    /// <summary>About the most memory that it and a match against it take.</summary>
    internal long Bytes { get; }

    internal ReadOnlySpan<NfaInstruction> Program => _program;

    /// <summary>Compiles a user's pattern as RE2, or in .NET's syntax if RE2 rejects it.</summary>
    /// <exception cref="FormatException">The reason, to follow the pattern's name ("is not a valid ...").</exception>
    public static NfaRegex Of(string pattern, bool ignoreCase = false, bool captures = false, bool isWhole = false)
    {
        try
        {
            return new(pattern, PatternSyntax.Re2, ignoreCase, captures, isWhole);
        }
        catch (FormatException re2)
        {
            try
            {
                return new(pattern, PatternSyntax.DotNet, ignoreCase, captures, isWhole);
            }
            catch (FormatException dotNet) when (dotNet.InnerException is RegexParseException)
            {
                throw new FormatException(re2.Message, re2);
            }
        }
    }

    /// <param name="text">Searched for a match anywhere.</param>
    /// <param name="steps">Decreased by the steps taken.</param>
    /// <exception cref="RegexMatchTimeoutException">The steps ran out.</exception>
    public bool IsMatch(string text, ref long steps) => Run(text, ref steps, out _);

    /// <exception cref="RegexMatchTimeoutException">It took more than <see cref="DefaultSteps"/>.</exception>
    public bool IsMatch(string text)
    {
        var steps = DefaultSteps;
        return IsMatch(text, ref steps);
    }

    /// <summary>The groups of the leftmost match, the whole match first. Empty without a match, or if compiled without captures.</summary>
    /// <exception cref="RegexMatchTimeoutException">It took more than a tenth of <see cref="DefaultSteps"/>.</exception>
    public string[] Groups(string text)
    {
        var steps = DefaultSteps / 10;
        if (!Run(text, ref steps, out var saved))
        {
            return [];
        }

        var slots = new Dictionary<int, int>();
        for (; saved is not null; saved = saved.Previous)
        {
            slots.TryAdd(saved.Slot, saved.Position);
        }

        return [.. _groups.Select(g => slots.TryGetValue(2 * g, out var start) ? text[start..slots[(2 * g) + 1]] : "")];
    }

    /// <summary>Some text that it is likely to match, in which each optional part occurs once. The caller must check that.</summary>
    /// <param name="alphabet">The characters to choose from, the most wanted first.</param>
    public string Example(string alphabet)
    {
        var text = new StringBuilder();
        var hasTaken = new bool[_program.Length];
        var (state, hasEnded) = (0, false);
        for (var step = 0; step < 4 * _program.Length && _program[state] is (not NfaOp.Match and var op, var x, var y); step++)
        {
            hasEnded |= op is NfaOp.TextEnd or NfaOp.TextEndOrFinalNewline or NfaOp.LineEnd;
            if (op == NfaOp.Class)
                text.Append(alphabet.FirstOrDefault(c => _classes[x].Value.Contains(c), alphabet[0]));

            // A split takes its branches in turn, so a loop is left after one pass.
            hasTaken[state] = !hasTaken[state] && !hasEnded;
            state = op switch { NfaOp.Split => hasTaken[state] ? x : y, NfaOp.Jump => x, _ => state + 1 };
        }

        return text.ToString();
    }

    internal CharacterClass ClassOf(int number) => _classes[number].Value;

    internal bool Holds(NfaOp assertion, string text, int at) => assertion switch
    {
        NfaOp.TextStart => at == 0,
        NfaOp.TextEnd => at == text.Length,
        NfaOp.TextEndOrFinalNewline => at == text.Length || (at == text.Length - 1 && text[at] == '\n'),
        NfaOp.LineStart => at == 0 || text[at - 1] == '\n',
        NfaOp.LineEnd => at == text.Length || text[at] == '\n',
        _ => (IsWord(text, at - 1) != IsWord(text, at)) == (assertion == NfaOp.WordBoundary),
    };

    private bool IsWord(string text, int at) =>
        at >= 0 && at < text.Length && (Syntax == PatternSyntax.Re2 ? AsciiWord : UnicodeWord.Value).Contains(text[at]);

    /// <summary>RE2 reads code points, and .NET reads UTF-16 code units.</summary>
    private (int Character, int Length) CharacterAt(string text, int at) => at == text.Length ? (0, 1)
        : Syntax == PatternSyntax.Re2 && char.IsSurrogatePair(text, at) ? (char.ConvertToUtf32(text, at), 2)
        : (text[at], 1);

    private bool Run(string text, ref long steps, out Saved? captures)
    {
        var size = _program.Length + 1;
        var (visited, threads) = (ArrayPool<int>.Shared.Rent(size), ArrayPool<Branch>.Shared.Rent(2 * size));
        try
        {
            Array.Clear(visited, 0, size);
            steps -= size / 16;
            return Run(text, visited, threads.AsSpan(0, size), threads.AsSpan(size, size), ref steps, out captures);
        }
        finally
        {
            ArrayPool<int>.Shared.Return(visited);
            ArrayPool<Branch>.Shared.Return(threads, clearArray: _groups.Length > 0);
        }
    }

    /// <summary>Threads run in order of priority, so the first to reach a state owns it, and a match cuts off those after it.</summary>
    private bool Run(string text, int[] visited, Span<Branch> stack, Span<Branch> waiting, ref long steps, out Saved? captures)
    {
        var (matched, count) = (false, 0);
        captures = null;
        for (int at = 0, length; at <= text.Length; at += length)
        {
            (var character, length) = CharacterAt(text, at);
            var depth = 0;
            if (!matched && (at == 0 || _program[0].Op != NfaOp.TextStart))
            {
                stack[depth++] = default;
            }

            while (count > 0)
            {
                stack[depth++] = waiting[--count];
            }

            if (depth == 0)
            {
                break;
            }

            while (depth > 0)
            {
                var (state, saved) = stack[--depth];
                if (--steps < 0)
                {
                    throw new RegexMatchTimeoutException("The regular expression exceeded its step limit.");
                }

                if (visited[state] > at)
                {
                    continue;
                }

                visited[state] = at + 1;
                var (op, x, y) = _program[state];
                switch (op)
                {
                    case NfaOp.Class when at < text.Length && _classes[x].Value.Contains(character):
                        waiting[count++] = new Branch(state + 1, saved);
                        break;
                    case NfaOp.Split:
                        stack[depth++] = new Branch(y, saved);
                        stack[depth++] = new Branch(x, saved);
                        break;
                    case NfaOp.Jump:
                        stack[depth++] = new Branch(x, saved);
                        break;
                    case NfaOp.Save:
                        stack[depth++] = new Branch(state + 1, new Saved(x, at, saved));
                        break;
                    case NfaOp.Match when _groups.Length == 0:
                        return true;
                    case NfaOp.Match:
                        (matched, captures, depth) = (true, saved, 0);
                        break;
                    case >= NfaOp.TextStart when Holds(op, text, at):
                        stack[depth++] = new Branch(state + 1, saved);
                        break;
                }
            }
        }

        return matched;
    }

    private readonly record struct Branch(int State, Saved? Saved);

    private sealed record Saved(int Slot, int Position, Saved? Previous);
}
