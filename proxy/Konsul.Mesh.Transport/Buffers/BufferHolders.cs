using System.Collections.Concurrent;

namespace Konsul.Mesh.Transport.Buffers;

/// <summary>The sockets and streams that hold data. Any thread may add one; the rest is for the <see cref="BufferMonitor"/>.</summary>
public sealed class BufferHolders
{
    /// <summary>Less is not worth tracking or a reset.</summary>
    internal const int MinBytes = 4 * 1024;

    private readonly ConcurrentQueue<BufferHolder> _added = new();
    private readonly List<BufferHolder> _tracked = [];

    /// <summary>Raised for each socket or stream that is reset.</summary>
    public event Action? Reset;

    internal int Count => _tracked.Count;

    /// <summary>What they held at the last sample.</summary>
    internal long Bytes { get; private set; }

    internal void Add(BufferHolder holder) => _added.Enqueue(holder);

    /// <summary>From any thread.</summary>
    internal bool TryReset(BufferHolder holder)
    {
        var isReset = holder.TryReset();
        if (isReset)
        {
            Reset?.Invoke();
        }

        return isReset;
    }

    internal void Sample(TimeSpan elapsed)
    {
        while (_added.TryDequeue(out var holder))
        {
            _tracked.Add(holder);
        }

        _tracked.RemoveAll(h => !h.Sample(elapsed));
        Bytes = _tracked.Sum(h => (long)h.SampledBytes);
    }

    /// <summary>Resets the holders that have held the most data for the longest, until the given bytes are freed.</summary>
    /// <returns>The bytes that they held.</returns>
    internal long Shed(long bytes, TimeSpan minStall)
    {
        var freed = 0L;
        var stalled = _tracked.Where(h => h.StalledFor >= minStall && h.SampledBytes >= MinBytes);
        foreach (var holder in stalled.OrderByDescending(h => h.SampledBytes * h.StalledFor.TotalSeconds))
        {
            if (freed < bytes && TryReset(holder))
            {
                freed += holder.SampledBytes;
            }
        }

        return freed;
    }
}
