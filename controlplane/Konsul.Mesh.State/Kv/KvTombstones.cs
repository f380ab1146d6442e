namespace Konsul.Mesh.State.Kv;

/// <summary>Tombstones of deleted keys. At the limit the oldest is dropped.</summary>
internal static class KvTombstones
{
    public static KvTables AddTombstone(KvTables kv, string key, ulong index)
    {
        kv = kv with { Tombstones = kv.Tombstones.Set(key, index), TombstonesByAge = kv.TombstonesByAge.Set((index, key), true) };
        return Within(kv, KvTables.MaxTombstones);
    }

    public static KvTables Within(KvTables kv, long count)
    {
        while (kv.Tombstones.Count > count)
        {
            var oldest = kv.TombstonesByAge.First().Key;
            kv = RemoveTombstone(kv, oldest.Key) with { ReapedIndex = Math.Max(kv.ReapedIndex, oldest.Index) };
        }

        return kv;
    }

    public static KvTables RemoveTombstone(KvTables kv, string key) => kv.Tombstones.TryGetValue(key, out var index)
        ? kv with { Tombstones = kv.Tombstones.Remove(key), TombstonesByAge = kv.TombstonesByAge.Remove((index, key)) }
        : kv;
}
