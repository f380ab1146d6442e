using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Konsul.Mesh.Model.Text.Patterns;

/// <summary>
/// Matches long ASCII texts without line breaks, such as cookies, with one table lookup for each character. Thread-safe.
/// </summary>
/// <remarks>
/// This is the subset construction, done on demand as in RE2 (https://swtch.com/~rsc/regexp/regexp3.html). A state of the DFA is the set
/// of NFA states that the text so far leads to, and a transition is computed when a text first takes it. Characters that the pattern cannot
/// tell apart share a column of the table.
/// <para>
/// The texts decide how many states there are, so all patterns of the process share one budget, and each may take a part of it. A text that
/// needs more is left to the NFA. A full cache is dropped only after the NFA has done much work in its place, because states that are
/// built and dropped with every request are garbage that outruns the collector.
/// </para>
/// </remarks>
internal sealed class LazyDfa
{
    private const long MaxCacheBytes = 2 << 20;
    private const long MaxPatternBytes = MaxCacheBytes / 8;

    /// <summary>A full cache is dropped once it has left this many characters to the NFA.</summary>
    private const long MissedCharactersPerDrop = 16 << 20;

    /// <summary>Of a state's objects and its entry in the dictionary, without the elements of its arrays.</summary>
    private const int StateOverhead = 160;

    private static readonly CharacterClass AsciiWord = new(Re2NamedClasses.Perl('w')!);
    private static Cache _current = new();

    private readonly NfaRegex _nfa;
    private readonly Cache _cache;
    private readonly byte[] _columns;
    private readonly int _columnCount;
    private readonly bool _hasWordBoundaries;
    private readonly Dictionary<Position, State> _states = [];
    private readonly Lock _lock = new();
    private readonly State _start;
    private long _bytes;

    private LazyDfa(NfaRegex nfa, Cache cache)
    {
        _nfa = nfa;
        _cache = cache;
        foreach (var instruction in nfa.Program)
        {
            _hasWordBoundaries |= instruction.Op is NfaOp.WordBoundary or NfaOp.NotWordBoundary;
        }

        _columns = GroupCharacters(nfa);
        _columnCount = _columns.Max() + 1;
        _start = new State(new Position([0], FollowsWord: false), _columnCount);

        // The cache keeps the NFA alive after its route is gone.
        cache.Add(_columns.Length + (4 * StateOverhead) + nfa.Bytes);
    }

    private bool IsFull => Volatile.Read(ref _bytes) > MaxPatternBytes || _cache.IsFull;

    /// <param name="nfa">Compiled to match the whole text.</param>
    /// <returns>Null if the cache has run out of room, so that the NFA has to decide.</returns>
    public static bool? TryMatch(NfaRegex nfa, string text)
    {
        var cache = Volatile.Read(ref _current);
        var isMatch = cache.AutomatonOf(nfa)?.Run(text);
        if (isMatch is null && cache.IsFull && cache.AddMissed(text.Length) > MissedCharactersPerDrop)
        {
            Interlocked.CompareExchange(ref _current, new Cache(), cache);
        }

        return isMatch;
    }

    /// <summary>Starts with all characters in one group, and splits each group by each class.</summary>
    private static byte[] GroupCharacters(NfaRegex nfa)
    {
        var groups = new byte[CharacterClass.AsciiCount];
        Dictionary<(byte Group, bool IsMember), byte> split = [];
        foreach (var members in Enumerable.Range(0, nfa.Classes).Select(nfa.ClassOf).Append(AsciiWord))
        {
            split.Clear();
            for (var character = 0; character < groups.Length; character++)
            {
                var part = (groups[character], members.Contains(character));
                split.TryAdd(part, (byte)split.Count);
                groups[character] = split[part];
            }
        }

        return groups;
    }

    private bool? Run(string text)
    {
        var state = _start;
        var steps = 0L;
        for (var at = 0; at < text.Length && state.Position.NfaStates.Length > 0; at++)
        {
            ref var next = ref state.Next[_columns[text[at]]];
            if (next is null)
            {
                steps += _nfa.States;
                if (IsFull || steps > NfaRegex.DefaultSteps)
                {
                    return null;
                }

                Volatile.Write(ref next, StateAfter(state, text, at));
            }

            state = next;
        }

        return state.Accepts(this, text);
    }

    private State StateAfter(State state, string text, int at)
    {
        var consuming = Closure(state, text, at).Where(nfaState =>
            _nfa.Program[nfaState] is { Op: NfaOp.Class, X: var number } && _nfa.ClassOf(number).Contains(text[at]));
        var followsWord = _hasWordBoundaries && AsciiWord.Contains(text[at]);
        var position = new Position([.. consuming.Select(nfaState => nfaState + 1).Order()], followsWord);
        lock (_lock)
        {
            if (!_states.TryGetValue(position, out var known))
            {
                _states[position] = known = new State(position, _columnCount);
                var bytes = StateOverhead + (_columnCount * IntPtr.Size) + (position.NfaStates.Length * sizeof(int));
                _bytes += bytes;
                _cache.Add(bytes);
            }

            return known;
        }
    }

    /// <summary>The NFA states that can be reached without reading a character.</summary>
    /// <remarks>
    /// An assertion looks only at the characters on both sides, and the state and the column stand for those. The result therefore holds
    /// for every text that comes this way.
    /// </remarks>
    private HashSet<int> Closure(State state, string text, int at)
    {
        HashSet<int> reached = [];
        var pending = new Stack<int>(state.Position.NfaStates);
        while (pending.TryPop(out var nfaState))
        {
            if (!reached.Add(nfaState))
            {
                continue;
            }

            var (op, x, y) = _nfa.Program[nfaState];
            switch (op)
            {
                case NfaOp.Split:
                    pending.Push(x);
                    pending.Push(y);
                    break;
                case NfaOp.Jump:
                    pending.Push(x);
                    break;
                case >= NfaOp.TextStart when _nfa.Holds(op, text, at):
                    pending.Push(nfaState + 1);
                    break;
            }
        }

        return reached;
    }

    /// <param name="NfaStates">Sorted. None if no text can match any more.</param>
    private readonly record struct Position(int[] NfaStates, bool FollowsWord)
    {
        public bool Equals(Position other) => FollowsWord == other.FollowsWord && NfaStates.AsSpan().SequenceEqual(other.NfaStates);

        public override int GetHashCode()
        {
            var hash = default(HashCode);
            hash.AddBytes(MemoryMarshal.AsBytes(NfaStates.AsSpan()));
            return hash.ToHashCode();
        }
    }

    private sealed class State(Position position, int columns)
    {
        /// <summary>Boxed, so that threads read and write it whole.</summary>
        private StrongBox<bool>? _accepts;

        public Position Position => position;

        /// <summary>By column; null where no text has gone yet.</summary>
        public State?[] Next { get; } = new State?[columns];

        /// <param name="text">Ends in this state.</param>
        public bool Accepts(LazyDfa dfa, string text) =>
            (_accepts ??= new(dfa.Closure(this, text, text.Length).Contains(dfa._nfa.States - 1))).Value;
    }

    private sealed class Cache
    {
        private readonly ConcurrentDictionary<NfaRegex, LazyDfa> _automata = [];
        private long _bytes;
        private long _missed;

        public bool IsFull => Volatile.Read(ref _bytes) > MaxCacheBytes;

        /// <returns>Null if there is no room for another.</returns>
        public LazyDfa? AutomatonOf(NfaRegex nfa) => IsFull
            ? _automata.GetValueOrDefault(nfa)
            : _automata.GetOrAdd(nfa, static (pattern, cache) => new LazyDfa(pattern, cache), this);

        public void Add(long bytes) => Interlocked.Add(ref _bytes, bytes);

        /// <returns>All characters that it has left to the NFA.</returns>
        public long AddMissed(int characters) => Interlocked.Add(ref _missed, characters);
    }
}
