using System.Collections.Concurrent;

namespace Konsul.Mesh.Transport.Buffers;

/// <summary>The sockets and streams that may hold data. Any thread may add one; the rest is for the <see cref="BufferMonitor"/>.</summary>
public sealed class BufferHolders
{
    /// <summary>Less is not worth tracking or a reset.</summary>
    internal const int MinBytes = 4 * 1024;

    private readonly ConcurrentQueue<BufferHolder> _added = new();
    private readonly List<BufferHolder> _tracked = [];

    /// <summary>Raised for each socket or stream that is reset.</summary>
    public event Action? Reset;

    internal int Count => _tracked.Count;

    internal void Add(BufferHolder holder) => _added.Enqueue(holder);

    internal void Age(TimeSpan elapsed)
    {
        while (_added.TryDequeue(out var holder))
        {
            _tracked.Add(holder);
        }

        _tracked.RemoveAll(holder => !holder.Age(elapsed));
    }

    /// <summary>Resets the holders that have held the most data for the longest, until the given bytes are freed.</summary>
    /// <returns>The bytes that they held.</returns>
    internal long Shed(long bytes, TimeSpan minStall)
    {
        var worstFirst = _tracked.Where(holder => holder.StalledFor >= minStall)
            .Select(holder => (Holder: holder, Bytes: holder.Measure()))
            .Where(held => held.Bytes >= MinBytes)
            .OrderByDescending(held => held.Bytes * held.Holder.StalledFor.TotalSeconds);
        var freed = 0L;
        foreach (var held in worstFirst.TakeWhile(_ => freed < bytes))
        {
            if (held.Holder.TryReset())
            {
                freed += held.Bytes;
                Reset?.Invoke();
            }
        }

        return freed;
    }
}
