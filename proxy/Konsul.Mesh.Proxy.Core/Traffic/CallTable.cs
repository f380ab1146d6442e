using System.Buffers;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Proxy.Core.LoadBalancing;

namespace Konsul.Mesh.Proxy.Core.Traffic;

/// <summary>
/// Counts the requests of one edge and interval by method and path, in bounded memory. When it is full, rare paths merge into the prefix
/// at which they branch most, such as <c>/users/</c>. A path below such a prefix gets an entry only once it has proven frequent, so a
/// stream of distinct paths allocates nothing. Not thread-safe.
/// </summary>
/// <remarks>Keys have the form <c>METHOD PATH</c>, so the key of a prefix is a slice of the key of its paths.</remarks>
internal sealed class CallTable(CallBudget budget, bool includesPaths)
{
    public const int MaxEntries = 128;
    public const int MaxPathLength = 256;
    private const int MaxMethodLength = 24;
    private const int CandidateSlots = 256;

    private static readonly SearchValues<string> Ambiguous =
        SearchValues.Create(["%", ";", "\\", "//", "/./", "/../"], StringComparison.Ordinal);

    private readonly Dictionary<string, Entry>.AlternateLookup<ReadOnlySpan<char>> _exact = CreateLookup();
    private readonly Dictionary<string, Entry>.AlternateLookup<ReadOnlySpan<char>> _prefixes = CreateLookup();

    /// <summary>The catch-all for calls that neither fit nor merge.</summary>
    private Entry? _overflow;
    private (uint Hash, int Hits)[]? _candidates;

    /// <summary>Doubles with each compaction, which keeps their number logarithmic in the number of requests.</summary>
    private int _hitsToAdmit = 1;

    private int Count => _exact.Dictionary.Count + _prefixes.Dictionary.Count;

    private IEnumerable<Entry> Entries => _exact.Dictionary.Values.Concat(_prefixes.Dictionary.Values);

    public void Add(ReadOnlySpan<char> method, ReadOnlySpan<char> path, CallResult result)
    {
        method = method.Length > MaxMethodLength ? [] : method;
        var isPrefix = !includesPaths || path.Length > MaxPathLength;
        path = isPrefix ? Parent(path, includesPaths ? MaxPathLength : 1) : path;
        Span<char> key = stackalloc char[method.Length + 1 + path.Length];
        method.CopyTo(key);
        key[method.Length] = ' ';
        path.CopyTo(key[(method.Length + 1)..]);
        var entry = Find(key, isPrefix) ?? Resolve(key, isPrefix);
        entry.Allowed += result is CallResult.Success or CallResult.Error or CallResult.ClientError ? 1 : 0;
        entry.Denied += result == CallResult.Denied ? 1 : 0;
        entry.Open += result == CallResult.Open ? 1 : 0;
    }

    /// <summary>Returns the calls and releases the table's share of the budget.</summary>
    public List<CallCount> Complete()
    {
        budget.Release(Count);
        return
        [
            .. from entry in _overflow is null ? Entries : Entries.Append(_overflow)
               let start = PathStart(entry.Key)
               select new CallCount(entry.Key[..(start - 1)], entry.Key[start..], entry.IsPrefix, entry.Allowed, entry.Denied, entry.Open),
        ];
    }

    private static Dictionary<string, Entry>.AlternateLookup<ReadOnlySpan<char>> CreateLookup() =>
        new Dictionary<string, Entry>(StringComparer.Ordinal).GetAlternateLookup<ReadOnlySpan<char>>();

    private static int PathStart(ReadOnlySpan<char> key) => key.IndexOf(' ') + 1;

    /// <summary>
    /// The longest prefix of a key or path that ends with a slash and may stand for it. Permissions also judge a path's other readings
    /// (<see cref="PathReadings"/>), so those must start with the prefix too.
    /// </summary>
    private static ReadOnlySpan<char> Parent(ReadOnlySpan<char> text, int maxLength = int.MaxValue)
    {
        var ambiguous = text.IndexOfAny(Ambiguous);
        if (ambiguous >= 0 && (text.Contains("..", StringComparison.Ordinal) || text.Contains("%2e", StringComparison.OrdinalIgnoreCase)))
        {
            ambiguous = text.IndexOf('/');
        }

        text = text[..Math.Min(ambiguous >= 0 ? ambiguous + 1 : text.Length, maxLength)];
        return text[..(text.LastIndexOf('/') + 1)];
    }

    /// <summary>Keeps the semicolon, and parameters that could decode to more segments.</summary>
    private static string WithoutParameters(string segment) =>
        segment.IndexOf(';') is >= 0 and var at && !segment.AsSpan(at).ContainsAny('%', '\\') ? segment[..(at + 1)] : segment;

    private Entry? Find(ReadOnlySpan<char> key, bool isPrefix) =>
        (isPrefix ? _prefixes : _exact).TryGetValue(key, out var entry) ? entry : null;

    private Entry? FindAncestor(ReadOnlySpan<char> key)
    {
        for (var prefix = _prefixes.Dictionary.Count == 0 ? [] : Parent(key); !prefix.IsEmpty;)
        {
            if (Find(prefix, isPrefix: true) is { } entry)
            {
                return entry;
            }

            prefix = prefix[..(prefix[..^1].LastIndexOf('/') + 1)];
        }

        return null;
    }

    private Entry Resolve(ReadOnlySpan<char> key, bool isPrefix)
    {
        if (_candidates is not null && (FindAncestor(key) ?? _overflow) is { } ancestor && !IsFrequent(key))
        {
            return ancestor;
        }

        // A credential in the path, such as a JWT, must not leave the proxy.
        var text = key.ToString();
        var (start, path) = (PathStart(text), text[PathStart(text)..]);
        if (Redactor.Redact(path) is var redacted && redacted != path)
        {
            // For /cart;jsessionid=1, the parent would stand for every path.
            var bare = string.Join('/', path.Split('/').Select(WithoutParameters));
            isPrefix |= Redactor.Redact(bare) != bare;
            text = string.Concat(key[..start], isPrefix ? Parent(path, path.AsSpan().CommonPrefixLength(redacted)) : bare);
        }

        if (Find(text, isPrefix) is { } known)
        {
            return known;
        }

        if (TryInsert(text, isPrefix) is { } inserted)
        {
            return inserted;
        }

        Compact();
        return FindAncestor(text) ?? TryInsert(text, isPrefix) ?? (_overflow ??= new Entry(" ", isPrefix: true));
    }

    private Entry? TryInsert(string key, bool isPrefix) => Count < MaxEntries && budget.TryTake(Count) ? Insert(key, isPrefix) : null;

    private Entry Insert(string key, bool isPrefix) => (isPrefix ? _prefixes : _exact).Dictionary[key] = new Entry(key, isPrefix);

    /// <summary>A majority vote in each slot (Boyer and Moore), which finds the frequent keys without storing any.</summary>
    private bool IsFrequent(ReadOnlySpan<char> key)
    {
        var hash = StableHash.Of(key);
        ref var slot = ref _candidates![hash % CandidateSlots];
        var fingerprint = (uint)(hash >> 32);
        slot = slot.Hash == fingerprint ? (fingerprint, slot.Hits + 1) : slot.Hits > 1 ? (slot.Hash, slot.Hits - 1) : (fingerprint, 1);
        if (slot.Hits < _hitsToAdmit)
        {
            return false;
        }

        slot = default;
        return true;
    }

    /// <summary>Frees a quarter of the table if it can. The most frequent quarter stays as it is.</summary>
    private void Compact()
    {
        _candidates ??= new (uint, int)[CandidateSlots];
        _hitsToAdmit = Math.Min(2 * _hitsToAdmit, 1 << 29);
        var before = Count;
        var frequent = Entries.Where(e => e.Total > 1).OrderByDescending(e => e.Total).Take(before / 4);
        var rare = Entries.Except(frequent).OrderBy(e => e.Key, StringComparer.Ordinal).ToList();

        // In sorted order, a prefix with n branches is the longest common one of n - 1 pairs of neighbors.
        var branches = rare.Zip(rare.Skip(1), (a, b) => Parent(a.Key, a.Key.AsSpan().CommonPrefixLength(Parent(b.Key))).ToString())
            .Where(prefix => prefix.Length > 0).CountBy(prefix => prefix).OrderByDescending(p => (p.Value, p.Key.Length)).ToList();
        foreach (var (prefix, _) in branches.TakeWhile(_ => Count > before * 3 / 4))
        {
            var members = rare.FindAll(e => Parent(e.Key).StartsWith(prefix));
            if (members.Count > 1)
            {
                Merge(members, prefix);
                rare.RemoveAll(members.Contains);
            }
        }

        budget.Release(before - Count);
    }

    private void Merge(List<Entry> members, string prefix)
    {
        members.ForEach(member => (member.IsPrefix ? _prefixes : _exact).Dictionary.Remove(member.Key));
        var merged = Find(prefix, isPrefix: true) ?? Insert(prefix, isPrefix: true);
        foreach (var member in members)
        {
            merged.Allowed += member.Allowed;
            merged.Denied += member.Denied;
            merged.Open += member.Open;
        }
    }

    private sealed class Entry(string key, bool isPrefix)
    {
        public string Key => key;

        public bool IsPrefix => isPrefix;

        public long Allowed { get; set; }

        public long Denied { get; set; }

        public long Open { get; set; }

        public long Total => Allowed + Denied + Open;
    }
}
