using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Features.Traffic;

/// <summary>The distinct calls on one edge. Too many paths merge into prefixes, so a call loses detail but is never forgotten.</summary>
internal sealed class CallSet(MemoryAccount account)
{
    public const int MaxCalls = 256;

    private const int MaxPrefixSegments = 8;

    /// <summary>A prefix is worth its loss of detail if it stands for this many paths.</summary>
    private const int MinGroup = MaxCalls / 8;

    /// <summary>In <see cref="StoredCall.Allowed"/>: a call is in progress, and none has been counted yet.</summary>
    private const long OnlyOpen = -1;

    private readonly List<StoredCall> _calls = [];

    public MemoryAccount Account => account;

    public IReadOnlyList<StoredCall> Calls => _calls;

    /// <summary>A call in progress counts as one until a report has counted any.</summary>
    public static long AllowedOf(StoredCall call) => call.Allowed == OnlyOpen ? 1 : call.Allowed;

    /// <summary>Whether a prefix may stand for a path. Intentions also judge its other readings, which may lie elsewhere.</summary>
    public static bool Covers(string prefix, string path) => path.StartsWith(prefix, StringComparison.Ordinal)
        && (prefix.Length <= 1 || PathReadings.Decoded(path).All(reading => reading.StartsWith(prefix, StringComparison.Ordinal)));

    /// <param name="call">The set takes ownership of it.</param>
    /// <param name="open">Such a call is in progress. It was counted in another interval, or will be, but must show as allowed now.</param>
    public void Add(StoredCall call, bool open = false)
    {
        if (open && call.Allowed == 0)
            call.Allowed = OnlyOpen;
        if (Find(call) is { } known)
        {
            Merge(known, call);
        }
        else if (account.TryTakeForPath(BytesOf(call)))
        {
            _calls.Add(call);
            if (_calls.Count > MaxCalls)
                Collapse();
        }
        else
        {
            (call.Prefix, call.Method, call.Path) = (call.Prefix || call.Path.Length > 0, "", "");
            Insert(call);
        }
    }

    public void RemoveWhere(Func<StoredCall, bool> match)
    {
        account.Take(-_calls.Where(match).Sum(BytesOf));
        if (_calls.RemoveAll(c => match(c)) > 0)
            _calls.TrimExcess();
    }

    private static int BytesOf(StoredCall call) => 152 + (2 * (call.Method.Length + call.Path.Length));

    private static bool IsSame(StoredCall a, StoredCall b) => a.Path == b.Path && a.Prefix == b.Prefix && a.Method == b.Method;

    private static void Merge(StoredCall into, StoredCall call)
    {
        const long Most = 1L << 53;
        var counted = Math.Max(into.Allowed, 0) + Math.Max(call.Allowed, 0);
        into.Allowed = counted > 0 ? Math.Min(counted, Most) : Math.Min(into.Allowed, call.Allowed);
        into.Denied = Math.Min(into.Denied + call.Denied, Most);
        into.UndeliveredMs = Math.Max(into.UndeliveredMs, call.UndeliveredMs);
        (into.FirstMs, into.LastMs) = (Math.Min(into.FirstMs, call.FirstMs), Math.Max(into.LastMs, call.LastMs));
    }

    /// <summary>Regardless of the account's limit: the call replaces others, or is the edge's one entry for unknown paths.</summary>
    private void Insert(StoredCall call)
    {
        if (_calls.Find(c => IsSame(c, call)) is { } known)
        {
            Merge(known, call);
            return;
        }

        account.Take(BytesOf(call));
        _calls.Add(call);
    }

    /// <summary>The same call, else the longest prefix of it. One scan must not hide all later paths, so "/" is a last resort.</summary>
    private StoredCall? Find(StoredCall call)
    {
        var shortest = _calls.Count < MaxCalls - MinGroup ? 2 : 1;
        StoredCall? best = null;
        foreach (var known in _calls)
        {
            if (IsSame(known, call))
                return known;
            if (known.Prefix && known.Path.Length >= shortest && known.Method == call.Method && Covers(known.Path, call.Path))
                (best, shortest) = (known, known.Path.Length + 1);
        }

        return best;
    }

    /// <summary>Merges the rarer half of the deepest large directory, or of all calls if there is none.</summary>
    private void Collapse()
    {
        var directory = _calls.SelectMany(c => Directories(c.Path).Select(path => (c.Method, Path: path, Call: c)))
            .GroupBy(d => (d.Method, d.Path), d => d.Call).Where(g => g.Count() >= MinGroup).MaxBy(g => g.Key.Path.Length);
        var (method, prefix) = directory?.Key ?? ("", "");
        List<StoredCall> group = [.. (directory ?? _calls.AsEnumerable()).OrderBy(c => c.Allowed + c.Denied)];
        var median = group[group.Count / 2].Allowed + group[group.Count / 2].Denied;
        var rare = group.Where(c => c.Allowed + c.Denied <= median).ToHashSet<StoredCall>(ReferenceEqualityComparer.Instance);
        var merged = new StoredCall { Method = method, Path = prefix, Prefix = true, FirstMs = long.MaxValue };
        foreach (var call in rare)
            Merge(merged, call);
        RemoveWhere(rare.Contains);
        Insert(merged);
    }

    private static IEnumerable<string> Directories(string path)
    {
        var end = 0;
        for (var i = 0; i < MaxPrefixSegments && (end = path.IndexOf('/', end) + 1) > 0 && Covers(path[..end], path); i++)
            yield return path[..end];
    }
}
