using System.Buffers;
using System.Runtime.InteropServices;

namespace Konsul.Mesh.Server.Features.Traffic;

/// <summary>
/// The last hour of one end's view of an edge. Each reported interval is appended as a record; when the buffer is full, older records are
/// merged into steps in a new buffer. Written bytes never change, so queries read them outside the store's lock.
/// </summary>
internal sealed class EdgeSeries(MemoryAccount account, long baseMs, byte[] records, int length)
{
    public const long RetentionMs = 3_600_000;

    /// <summary>The least capacity with <see cref="DiscardsOldest"/>: about two minutes of one proxy's reports.</summary>
    public const int MinDiscardingBytes = 384;

    /// <summary>Records stay as reported for this long, so that the newest rates and open connections are exact.</summary>
    private const long UnmergedMs = 30_000;

    /// <summary>Keeps a series well below the size limit of a peer RPC.</summary>
    private const int MaxBytes = 1 << 20;

    /// <summary>The share of the pool that a series which can discard records leaves for new series.</summary>
    private const double GrowthReserve = 0.5;

    private byte[] _buffer = records;
    private int _length = length;
    private long _retryAt;

    public MemoryAccount Account => account;

    public long BaseMs => baseMs;

    public ReadOnlyMemory<byte> Records => _buffer.AsMemory(0, _length);

    public int Capacity => _buffer.Length;

    /// <summary>The end of the newest record.</summary>
    public long End { get; private set; } = EndOf(records.AsSpan(0, length), baseMs);

    /// <summary>Whether it gives up old records instead of new ones when it may not grow.</summary>
    public bool DiscardsOldest { get; init; }

    /// <summary>The end of the newest record that it gave up; 0 if none.</summary>
    public long DiscardedUntil { get; set; }

    /// <summary>The resolution of data of this age: 30 steps each for the last 5 minutes, 15 minutes and hour.</summary>
    public static long StepMs(long ageMs) => ageMs <= 300_000 ? 10_000 : ageMs <= 900_000 ? 30_000 : 120_000;

    /// <returns>False if the account has no memory for it.</returns>
    public bool TryAppend(long start, long end, TrafficStats stats, long now, Scratch scratch)
    {
        var record = scratch.Record;
        record.ResetWrittenCount();
        SeriesRecords.Write(record, start - baseMs, end - start, stats);
        if (_length + record.WrittenCount > _buffer.Length && !TryCompact(record.WrittenCount, now, scratch))
            return false;
        record.WrittenSpan.CopyTo(_buffer.AsSpan(_length));
        _length += record.WrittenCount;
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

    private bool TryCompact(int extra, long now, Scratch scratch)
    {
        if (now < _retryAt)
            return false;
        var merged = Merge(now, scratch);
        var needed = merged.Length + extra;
        var size = needed + Math.Max(needed / 5, 128);
        if (DiscardsOldest)
            size = Math.Max(size, MinDiscardingBytes);
        if (size > MaxBytes || !account.TryTakeLeaving(DiscardsOldest ? GrowthReserve : 0, size - _buffer.Length))
        {
            size = _buffer.Length;
            if (DiscardsOldest)
                merged = Newest(merged, (size * 4 / 5) - extra);
            else
                _retryAt = now + StepMs(0);
        }

        if (merged.Length + extra > size)
            return false;
        (_buffer, _length) = (new byte[size], merged.Length);
        merged.CopyTo(_buffer);
        return true;
    }

    private ReadOnlySpan<byte> Newest(ReadOnlySpan<byte> sorted, int maxBytes)
    {
        var record = new SeriesRecords(sorted, baseMs);
        while (sorted.Length - record.Next > maxBytes && record.MoveNext())
            DiscardedUntil = Math.Max(DiscardedUntil, record.End);
        return sorted[record.Next..];
    }

    /// <summary>A merged record spans its intervals and not its step, so no count is split and rates stay right.</summary>
    private ReadOnlySpan<byte> Merge(long now, Scratch scratch)
    {
        var (_, slots, merged, stats) = scratch;
        slots.Clear();
        merged.ResetWrittenCount();
        var offset = 0;
        for (var record = new SeriesRecords(Records.Span, baseMs); record.MoveNext(); offset = record.Next)
        {
            var (age, duration) = (now - record.End, record.End - record.Start);
            var (step, middle) = (StepMs(age), record.Start + (duration / 2));
            if (age < UnmergedMs)
                slots.Add(new Slot(record.Start, -duration, offset..record.Next));
            else if (age <= RetentionMs)
                slots.Add(new Slot(middle / step * step, step, offset..record.Next));
        }

        slots.Sort();
        for (int first = 0, next = 1; first < slots.Count; first = next++)
        {
            while (next < slots.Count && slots[next].CompareTo(slots[first]) == 0)
                next++;
            if (next == first + 1)
                merged.Write(_buffer.AsSpan(slots[first].Bytes));
            else
                WriteSum(CollectionsMarshal.AsSpan(slots)[first..next], stats, merged);
        }

        return merged.WrittenSpan;
    }

    private void WriteSum(ReadOnlySpan<Slot> slots, TrafficStats sum, ArrayBufferWriter<byte> to)
    {
        var (start, end) = (long.MaxValue, long.MinValue);
        sum.Clear();
        foreach (var slot in slots)
        {
            var record = new SeriesRecords(_buffer.AsSpan(slot.Bytes), baseMs);
            record.MoveNext();
            record.AddTo(sum, counts: 1, open: record.End - record.Start, rate: 0);
            (start, end) = (Math.Min(start, record.Start), Math.Max(end, record.End));
        }

        sum.Values[TrafficStats.OpenIndex] /= end - start;
        sum.Turns?.Waiting /= end - start;
        SeriesRecords.Write(to, start - baseMs, end - start, sum);
    }

    /// <summary>A record and the period that it merges into, whose length is negative if it is the record's own and not a step.</summary>
    internal readonly record struct Slot(long Start, long Length, Range Bytes) : IComparable<Slot>
    {
        public int CompareTo(Slot other) => Start != other.Start ? Start.CompareTo(other.Start) : Length.CompareTo(other.Length);
    }

    /// <summary>Working memory that all series of a store share.</summary>
    internal sealed record Scratch(ArrayBufferWriter<byte> Record, List<Slot> Slots, ArrayBufferWriter<byte> Merged, TrafficStats Sum);
}
