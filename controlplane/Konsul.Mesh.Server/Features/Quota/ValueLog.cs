using Konsul.Mesh.State;

namespace Konsul.Mesh.Server.Features.Quota;

/// <summary>
/// Holds large values on the data disk, where the kernel caches as many as the memory limit allows. It is only a cache of the replicated
/// log and its snapshots: it is never synced, and is built anew at each start.
/// </summary>
/// <remarks>
/// Values are appended to segments. Once the segments hold more than twice what the state can account for, <see cref="Compact"/> moves the
/// live values out of those that are mostly dead. So each byte is copied about once, however often values are replaced.
/// </remarks>
internal sealed class ValueLog(string directory, long segmentBytes = 16 * SizeText.MiB)
{
    private readonly Lock _gate = new();

    /// <summary>The full segments that may hold values of the current state.</summary>
    private HashSet<ValueSegment> _full = [];
    private ValueSegment? _head;

    /// <summary>The size of the segments in use.</summary>
    public long Bytes
    {
        get
        {
            lock (_gate)
                return _full.Sum(segment => segment.Length) + (_head?.Length ?? 0);
        }
    }

    /// <returns>Null if the disk has no room.</returns>
    public LoggedValue? TryAppend(ReadOnlySpan<byte> value) => TryWrite(value) is { } extent ? new LoggedValue(value, extent) : null;

    /// <summary>For one thread at a time.</summary>
    /// <returns>Whether it gave up any segment, whose space the next full garbage collection frees.</returns>
    public bool Compact(StateView view)
    {
        if (Bytes <= (2 * (view.Usage.Total + view.StagedBytes)) + (2 * segmentBytes))
            return false;

        // Segments that fill from now on are left to the next round, because the view does not have all their values.
        HashSet<ValueSegment> judged;
        ValueSegment? head;
        lock (_gate)
            (judged, head, _full) = (_full, _head, []);

        var values = view.PagedValues.Cast<LoggedValue>().Where(value => value.Segment != head);
        var liveBytes = values.AggregateBy(value => value.Segment, 0L, (sum, value) => sum + value.Length).ToDictionary();
        var sparse = liveBytes.Where(live => 2 * live.Value < live.Key.Length).Select(live => live.Key).ToHashSet();
        var kept = liveBytes.Keys.Except(sparse).ToHashSet();
        foreach (var value in values.Where(value => sparse.Contains(value.Segment)))
        {
            if (TryWrite(value.GetSpan()) is { } copy)
                value.MoveTo(copy);
            else
                kept.Add(value.Segment);
        }

        lock (_gate)
            _full.UnionWith(kept);
        return !judged.IsSubsetOf(kept);
    }

    private LoggedValue.Extent? TryWrite(ReadOnlySpan<byte> value)
    {
        lock (_gate)
        {
            try
            {
                if (_head is null || _head.Length >= segmentBytes)
                {
                    var next = new ValueSegment(directory);
                    if (_head is not null)
                        _full.Add(_head);
                    _head = next;
                }

                return new(_head, _head.Append(value));
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                // The log is on the same disk. It reports the fault, and takes no more values while that lasts.
                return null;
            }
        }
    }
}
