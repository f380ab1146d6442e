using Konsul.Mesh.Model;
using Konsul.Mesh.State.Collections;

namespace Konsul.Mesh.State.Kv;

/// <summary>
/// Entries and tombstones. The newest <see cref="MaxTombstones"/> tombstones are kept, so that a prefix's index reflects deletions.
/// </summary>
internal sealed record KvTables
{
    public const int MaxTombstones = 16_384;

    // Before Empty, which uses it.
    public static IComparer<(ulong Index, string Key)> ByAge { get; } = Comparer<(ulong Index, string Key)>.Create(static (a, b) =>
        a.Index != b.Index ? a.Index.CompareTo(b.Index) : string.CompareOrdinal(a.Key, b.Key));

    public static KvTables Empty { get; } = new();

    public PersistentMap<string, KvRow> Entries { get; init; } = PersistentMap<string, KvRow>.Empty(StringComparer.Ordinal);

    /// <summary>Key to the index of its deletion.</summary>
    public PersistentMap<string, ulong> Tombstones { get; init; } = PersistentMap<string, ulong>.Empty(StringComparer.Ordinal);

    /// <summary>The same, the oldest first.</summary>
    public PersistentMap<(ulong Index, string Key), bool> TombstonesByAge { get; init; } =
        PersistentMap<(ulong Index, string Key), bool>.Empty(ByAge);

    /// <summary>The index of the newest reaped tombstone. No prefix index may be lower, or a deletion could be missed.</summary>
    public ulong ReapedIndex { get; init; }

    public KvHistory History { get; init; } = KvHistory.Empty;

    /// <summary>(session, KV key that it holds)</summary>
    public PersistentMap<CompositeKey, bool> Held { get; init; } = PersistentMap<CompositeKey, bool>.Empty(CompositeKey.Order);

    public ulong Index { get; init; }

    /// <summary>The entry of <see cref="Held"/> for a key and the id of the session that holds it.</summary>
    public static CompositeKey Holding(string key, string sessionId) =>
        new(NamespacedKey.Of(NamespacedKey.Split(key).Namespace, sessionId), key);
}
