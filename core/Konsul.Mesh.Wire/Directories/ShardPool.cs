using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Wire.Directories;

/// <summary>Lets the directories of one process share their equal shards. Thread-safe.</summary>
public sealed class ShardPool
{
    private const int MinPruneSize = 1024;

    private static readonly EqualityComparer<DirectoryEntry> SameVersion =
        EqualityComparer<DirectoryEntry>.Create((a, b) => a!.Version == b!.Version && a.Service == b.Service);

    private readonly Lock _lock = new();
    private Dictionary<ulong, WeakReference<DirectoryShard>> _shards = [];
    private int _pruneSize = MinPruneSize;

    internal DirectoryShard Intern(DirectoryShard shard)
    {
        lock (_lock)
        {
            if (_shards.TryGetValue(shard.Digest, out var weak) && weak.TryGetTarget(out var known))
                return known.Entries.AsSpan().SequenceEqual(shard.Entries, SameVersion) ? known : shard;

            if (_shards.Count >= _pruneSize)
            {
                _shards = _shards.Where(s => s.Value.TryGetTarget(out _)).ToDictionary();
                _pruneSize = Math.Max(MinPruneSize, 2 * _shards.Count);
            }

            _shards[shard.Digest] = new(shard);
            return shard;
        }
    }
}
