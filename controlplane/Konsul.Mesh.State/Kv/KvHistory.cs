using Konsul.Mesh.State.Collections;

namespace Konsul.Mesh.State.Kv;

/// <summary>
/// Previous values: per key the newest <see cref="MaxVersions"/> within <see cref="MaxKeyBytes"/>, and at most <see cref="MaxBytes"/> in
/// total. Over that limit, keys evict their oldest value in round-robin order.
/// </summary>
internal sealed record KvHistory
{
    public const int MaxVersions = 16;
    public const int MaxKeyBytes = 1024 * 1024;
    public const int MaxBytes = 64 * 1024 * 1024;

    /// <summary>Overhead per value, excluding its bytes and key.</summary>
    private const int RowBytes = 128;

    public static KvHistory Empty { get; } = new();

    /// <summary>By key, oldest first. The arrays are never modified.</summary>
    public PersistentMap<string, KvHistoryEntry[]> Rows { get; private init; } =
        PersistentMap<string, KvHistoryEntry[]>.Empty(StringComparer.Ordinal);

    public long Bytes { get; private init; }

    /// <summary>The round-robin cursor: the key that last evicted a value.</summary>
    public string Hand { get; init; } = "";

    /// <param name="rows">In order of key and version.</param>
    public static KvHistory From(IEnumerable<KeyValuePair<string, KvHistoryEntry>> rows)
    {
        var (byKey, bytes) = (new List<KeyValuePair<string, KvHistoryEntry[]>>(), 0L);
        foreach (var (key, past) in rows)
        {
            bytes += Size(key, past);
            if (byKey.Count > 0 && byKey[^1].Key == key)
            {
                byKey[^1] = new(key, [.. byKey[^1].Value, past]);
            }
            else
            {
                byKey.Add(new(key, [past]));
            }
        }

        return new KvHistory
        {
            Rows = PersistentMap<string, KvHistoryEntry[]>.FromSorted(StringComparer.Ordinal, byKey),
            Bytes = bytes,
        };
    }

    /// <summary>The kept values of a key, the oldest first.</summary>
    public ReadOnlySpan<KvHistoryEntry> Of(string key) => Rows.GetValueOrDefault(key);

    /// <summary>The newest version that is kept; 0 when none is.</summary>
    public ulong Last(string key) => !Rows.IsEmpty && Of(key) is [.., var last] ? last.Version : 0;

    public KvHistory Add(string key, KvRow row, ulong replaced)
    {
        var past = new KvHistoryEntry(row.Version, row.Value, row.Flags, row.ModifyIndex, replaced);
        if (Size(key, past) > MaxKeyBytes)
        {
            return this;
        }

        KvHistoryEntry[] kept = [.. Of(key), past];
        var (before, bytes, first) = (kept.Sum(p => Size(key, p)) - Size(key, past), kept.Sum(p => Size(key, p)), 0);
        for (; kept.Length - first > MaxVersions || bytes > MaxKeyBytes; first++)
        {
            bytes -= Size(key, kept[first]);
        }

        var history = this with { Rows = Rows.Set(key, first == 0 ? kept : kept[first..]), Bytes = Bytes - before + bytes };
        return history.Within(MaxBytes);
    }

    public KvHistory Within(long bytes)
    {
        var history = this;
        while (history.Bytes > bytes)
        {
            history = history.DropNext();
        }

        return history;
    }

    public KvHistory Without(string key) =>
        this with { Rows = Rows.Remove(key), Bytes = Bytes - Of(key).ToArray().Sum(past => Size(key, past)) };

    private KvHistory DropNext()
    {
        var (key, kept) = Rows.From(Hand).FirstOrDefault(r => r.Key != Hand) is { Key: not null } next ? next : Rows.First();
        return this with
        {
            Rows = kept.Length == 1 ? Rows.Remove(key) : Rows.Set(key, kept[1..]),
            Bytes = Bytes - Size(key, kept[0]),
            Hand = key,
        };
    }

    private static long Size(string key, KvHistoryEntry past) => past.Value.Length + (2L * key.Length) + RowBytes;
}
