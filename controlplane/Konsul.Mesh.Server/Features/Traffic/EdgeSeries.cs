using System.Buffers;

namespace Konsul.Mesh.Server.Features.Traffic;

/// <summary>
/// The last hour of one end's view of an edge. Each reported interval is appended as a record; when the buffer is full, older records are
/// merged into steps in a new buffer. Written bytes never change, so queries read them outside the store's lock.
/// </summary>
internal sealed class EdgeSeries(MemoryAccount account, long baseMs, byte[] records)
{
    public const long RetentionMs = 3_600_000;

    /// <summary>Records stay as reported for this long, so that the newest rates and open connections are exact.</summary>
    private const long UnmergedMs = 30_000;

    /// <summary>Keeps a series well below the size limit of a peer RPC.</summary>
    private const int MaxBytes = 1 << 20;

    private byte[] _buffer = records;
    private int _length = records.Length;
    private long _retryAt;

    public MemoryAccount Account => account;

    public long BaseMs => baseMs;

    public ReadOnlyMemory<byte> Records => _buffer.AsMemory(0, _length);

    public int Capacity => _buffer.Length;

    /// <summary>The end of the newest record.</summary>
    public long End { get; private set; } = EndOf(records, baseMs);

    /// <summary>The resolution of data of this age: 30 steps each for the last 5 minutes, 15 minutes and hour.</summary>
    public static long StepMs(long ageMs) => ageMs <= 300_000 ? 10_000 : ageMs <= 900_000 ? 30_000 : 120_000;

    /// <returns>False if the account has no memory for it.</returns>
    public bool TryAppend(long start, long end, TrafficStats stats, long now, ArrayBufferWriter<byte> scratch)
    {
        scratch.ResetWrittenCount();
        SeriesRecords.Write(scratch, start - baseMs, end - start, stats);
        if (_length + scratch.WrittenCount > _buffer.Length && !TryCompact(scratch.WrittenCount, now))
            return false;
        scratch.WrittenSpan.CopyTo(_buffer.AsSpan(_length));
        _length += scratch.WrittenCount;
        End = Math.Max(End, end);
        return true;
    }

    private static long EndOf(ReadOnlySpan<byte> data, long baseMs)
    {
        var end = baseMs;
        for (var record = new SeriesRecords(data, baseMs); record.MoveNext();)
            end = Math.Max(end, record.End);
        return end;
    }

    private bool TryCompact(int extra, long now)
    {
        if (now < _retryAt)
            return false;
        var merged = Merge(now);
        var needed = merged.Length + extra;
        var size = needed + Math.Max(needed / 5, 128);
        if (size > MaxBytes || !account.TryTake(size - _buffer.Length))
            (size, _retryAt) = (_buffer.Length, now + StepMs(0));
        if (needed > size)
            return false;
        (_buffer, _length) = (new byte[size], merged.Length);
        merged.CopyTo(_buffer);
        return true;
    }

    /// <summary>A merged record spans its intervals and not its step, so no count is split and rates stay right.</summary>
    private ReadOnlySpan<byte> Merge(long now)
    {
        var steps = new Dictionary<(long, long), (long Start, long End, TrafficStats Stats)>();
        for (var record = new SeriesRecords(Records.Span, baseMs); record.MoveNext();)
        {
            var (age, duration) = (now - record.End, record.End - record.Start);
            if (age > RetentionMs)
                continue;
            var key = age < UnmergedMs ? (record.Start, record.End) : (StepMs(age), (record.Start + (duration / 2)) / StepMs(age));
            steps[key] = steps.TryGetValue(key, out var step)
                ? (Math.Min(step.Start, record.Start), Math.Max(step.End, record.End), step.Stats)
                : step = (record.Start, record.End, new TrafficStats());
            record.AddTo(step.Stats, counts: 1, open: duration, rate: 0);
        }

        var merged = new ArrayBufferWriter<byte>(_length + 16);
        foreach (var (start, end, stats) in steps.Values.OrderBy(s => s.Start))
        {
            stats.Values[TrafficStats.OpenIndex] /= end - start;
            SeriesRecords.Write(merged, start - baseMs, end - start, stats);
        }

        return merged.WrittenSpan;
    }
}
