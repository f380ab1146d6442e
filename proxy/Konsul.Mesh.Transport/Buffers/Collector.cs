namespace Konsul.Mesh.Transport.Buffers;

/// <summary>
/// The one owner of a process's forced garbage collections. Each pauses all requests, so a caller says how much growth makes one worth its
/// pause, and how long ago the last collection of any caller must have been. Thread-safe.
/// </summary>
/// <param name="pool">Its unneeded blocks are garbage too.</param>
public sealed class Collector(IProcessMemory memory, BlockPool pool, TimeProvider time)
{
    /// <summary>Collections that nothing urgent needs take at most one part in so many of the time.</summary>
    private const int BackgroundShare = 1000;

    private readonly Lock _lock = new();

    /// <summary>The least that the process has used since the last collection.</summary>
    private long _least;
    private long? _endedAt;
    private TimeSpan _pause;

    /// <summary>For a process whose host decides about collections. It only trims the pool.</summary>
    public static Collector HostOwned(BlockPool pool, TimeProvider time) => new(new HostOwnedMemory(), pool, time);

    /// <inheritdoc cref="IProcessMemory.PrivateBytes"/>
    public long PrivateBytes() => memory.PrivateBytes();

    /// <summary>All that the process has in memory and the kernel cannot reclaim, in bytes.</summary>
    public long ResidentBytes() => memory.PrivateBytes() + memory.SharedBytes();

    /// <summary>What the process uses apart from lent blocks, in bytes. It includes garbage and free blocks.</summary>
    public long Measure()
    {
        lock (_lock)
        {
            var used = Used();
            _least = Math.Min(_least, used);
            return used;
        }
    }

    /// <param name="minGrowth">In bytes, above the least usage since the last collection.</param>
    /// <param name="dropsAllFreeBlocks">Otherwise the pool keeps those that it has needed lately.</param>
    /// <returns>Whether it has collected.</returns>
    public bool TryCollect(long minGrowth, TimeSpan minInterval, bool dropsAllFreeBlocks = false)
    {
        lock (_lock)
        {
            var isTooSoon = _endedAt is { } last && time.GetElapsedTime(last) < minInterval;
            if (isTooSoon || Measure() - _least < minGrowth)
            {
                return false;
            }

            var started = time.GetTimestamp();
            if (dropsAllFreeBlocks)
            {
                pool.RestartUsageWindow();
            }

            pool.Trim();
            memory.ReleaseUnused();
            (_least, _endedAt, _pause) = (Used(), time.GetTimestamp(), time.GetElapsedTime(started));
            return true;
        }
    }

    /// <inheritdoc cref="TryCollect"/>
    public bool TryCollectInBackground(long minGrowth) => TryCollect(minGrowth, _pause * BackgroundShare);

    private long Used() => ResidentBytes() - pool.LentBytes;
}
