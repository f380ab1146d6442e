using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Wire.Directories;

/// <summary>Lets the directories of one process share their equal shards. Thread-safe.</summary>
public sealed class ShardPool
{
    private const int MinPruneSize = 1024;

    private readonly Lock _lock = new();
    private Dictionary<ulong, WeakReference<DirectoryShard>> _shards = [];
    private int _pruneSize = MinPruneSize;

    internal DirectoryShard Intern(DirectoryShard shard)
    {
        lock (_lock)
        {
            if (_shards.TryGetValue(shard.Digest, out var weak) && weak.TryGetTarget(out var known))
                return HaveSameVersions(known.Entries, shard.Entries) ? known : shard;

            if (_shards.Count >= _pruneSize)
            {
                _shards = _shards.Where(s => s.Value.TryGetTarget(out _)).ToDictionary();
                _pruneSize = Math.Max(MinPruneSize, 2 * _shards.Count);
            }

            _shards[shard.Digest] = new(shard);
            return shard;
        }
    }

    /// <summary>Under Native AOT, one use of EqualityComparer.Create adds its types for every T: almost 1 MB per sidecar.</summary>
    private static bool HaveSameVersions(DirectoryEntry[] a, DirectoryEntry[] b)
    {
        var isSame = a.Length == b.Length;
        for (var i = 0; isSame && i < a.Length; i++)
            isSame = a[i] == b[i] || (a[i].Version == b[i].Version && a[i].Service == b[i].Service);
        return isSame;
    }
}
