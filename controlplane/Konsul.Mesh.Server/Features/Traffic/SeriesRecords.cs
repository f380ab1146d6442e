using System.Buffers;
using System.Numerics;
using System.Text;
using Konsul.Mesh.Model.Traffic;

namespace Konsul.Mesh.Server.Features.Traffic;

/// <summary>
/// Reads the records of an <see cref="EdgeSeries"/>, about 25 bytes each. A record is a sequence of varints: its length, its start (zigzag,
/// relative to a base), its duration, a mask of the nonzero <see cref="TrafficStats.Values"/>, those values, and then for each flag its
/// length, its letters and its count. Servers copy records from each other, so the format is part of the wire protocol.
/// </summary>
/// <remarks>
/// Servers of different releases exchange this format. The client errors are the upper 32 bits of the length.
/// Each <see cref="RequestOutcome"/> is written like a flag of one lowercase letter, while the letters of real flags are uppercase. The
/// <see cref="TurnCounts"/> use the codes above the letters in the same way. A reader skips the codes that it does not know.
/// </remarks>
internal ref struct SeriesRecords(ReadOnlySpan<byte> data, long baseMs)
{
    private const int MaxRecord = 4096;
    private const byte FirstOutcomeLetter = (byte)'a';
    private const byte WaitingCode = 126;
    private const byte OldestWaitCode = 127;
    private const byte FirstTurnCode = 128;

    private readonly ReadOnlySpan<byte> _data = data;
    private int _body;
    private int _next;
    private uint _clientErrors;

    public long Start { get; private set; }

    public long End { get; private set; }

    /// <summary>The offset after the current record.</summary>
    public readonly int Next => _next;

    public static void Write(ArrayBufferWriter<byte> to, long start, long duration, TrafficStats stats)
    {
        Span<byte> record = stackalloc byte[MaxRecord];
        var (length, mask) = (0, 0UL);
        for (var i = 0; i < stats.Values.Length; i++)
            mask |= stats.Values[i] >= 0.5 ? 1UL << i : 0;
        Put(record, ref length, (ulong)((start << 1) ^ (start >> 63)));
        Put(record, ref length, (ulong)duration);
        Put(record, ref length, mask);
        for (; mask != 0; mask &= mask - 1)
            Put(record, ref length, (ulong)(stats.Values[BitOperations.TrailingZeroCount(mask)] + 0.5));
        foreach (var (flag, count) in stats.Flags)
        {
            Put(record, ref length, (ulong)flag.Length);
            length += Encoding.ASCII.GetBytes(flag, record[length..]);
            Put(record, ref length, (ulong)count);
        }

        for (var i = 0; i < TrafficStats.OutcomeCount; i++)
            PutCoded(record, ref length, FirstOutcomeLetter + i, stats.CountOf((RequestOutcome)i));
        if (stats.Turns is { } turns)
        {
            PutCoded(record, ref length, WaitingCode, turns.Waiting);
            PutCoded(record, ref length, OldestWaitCode, turns.OldestWaitMs);
            for (var i = 0; i < turns.Buckets.Length; i++)
                PutCoded(record, ref length, FirstTurnCode + i, turns.Buckets[i]);
        }

        var header = 0;
        var clientErrors = (ulong)Math.Min(stats.ClientErrorsValue + 0.5, uint.MaxValue);
        Put(to.GetSpan(10), ref header, (clientErrors << 32) | (uint)length);
        to.Advance(header);
        to.Write(record[..length]);
    }

    public bool MoveNext()
    {
        if (_next >= _data.Length)
            return false;
        _body = _next;
        var header = Get(ref _body);
        (_next, _clientErrors) = (_body + (int)header, (uint)(header >> 32));
        var zigzag = Get(ref _body);
        Start = baseMs + ((long)(zigzag >> 1) ^ -(long)(zigzag & 1));
        End = Start + (long)Get(ref _body);
        return true;
    }

    /// <summary>The milliseconds of the current record that lie in a period.</summary>
    public readonly double Overlap(long from, long to) => Math.Max(0, Math.Min(End, to) - Math.Max(Start, from));

    /// <summary>Adds the current record, with separate weights for its counts, its open connections and its requests as a rate.</summary>
    public readonly void AddTo(TrafficStats stats, double counts, double open, double rate)
    {
        var at = _body;
        stats.ClientErrorsValue += _clientErrors * counts;
        for (var mask = Get(ref at); mask != 0; mask &= mask - 1)
        {
            var (index, value) = (BitOperations.TrailingZeroCount(mask), (double)Get(ref at));
            stats.Values[index] += value * (index == TrafficStats.OpenIndex ? open : counts);
            if (index == TrafficStats.RequestsIndex)
                stats.RequestsPerSecond += value * rate;
        }

        while (at < _next && counts > 0)
        {
            var length = (int)Get(ref at);
            var letters = _data.Slice(at, length);
            at += length;
            var value = Get(ref at);
            if (letters is not [>= FirstOutcomeLetter and var code])
                stats.AddFlag(Encoding.ASCII.GetString(letters), value * counts);
            else if (code - FirstOutcomeLetter is < TrafficStats.OutcomeCount and var outcome)
                stats.AddOutcome((RequestOutcome)outcome, value * counts);
            else if (code is >= FirstTurnCode and < FirstTurnCode + TurnBuckets.Count)
                (stats.Turns ??= new()).Buckets[code - FirstTurnCode] += value * counts;
            else if (code == WaitingCode && open > 0)
                (stats.Turns ??= new()).Waiting += value * open;
            else if (code == OldestWaitCode && open > 0)
                (stats.Turns ??= new()).OldestWaitMs = Math.Max(stats.Turns.OldestWaitMs, value);
        }
    }

    private static void PutCoded(Span<byte> to, ref int at, int code, double value)
    {
        if (value < 0.5)
            return;
        Put(to, ref at, 1);
        to[at++] = (byte)code;
        Put(to, ref at, (ulong)(value + 0.5));
    }

    private static void Put(Span<byte> to, ref int at, ulong value)
    {
        for (; value >= 0x80; value >>= 7)
            to[at++] = (byte)(value | 0x80);
        to[at++] = (byte)value;
    }

    private readonly ulong Get(ref int at)
    {
        var value = 0UL;
        for (var shift = 0; ; shift += 7)
        {
            var next = _data[at++];
            value |= (ulong)(next & 0x7F) << shift;
            if (next < 0x80)
                return value;
        }
    }
}
