using Konsul.Mesh.Model.Traffic;
using Konsul.Mesh.Server.Features.Traffic;

namespace Konsul.Mesh.Server.Features.Diagnostics.Findings;

/// <summary>How long the calls of an edge took in one step of time, in seconds. On a TCP edge, a call is a turn.</summary>
/// <param name="Start">In Unix milliseconds, as is <paramref name="End"/>.</param>
/// <param name="Median">Of the calls that ended or became overdue; null if none did.</param>
/// <param name="Dominant">
/// The median weighted by duration: half of all waiting was for calls that took at least this long. It follows one slow query among many
/// quick ones, and includes the calls that have not ended.
/// </param>
/// <param name="Busy">The mean number of calls in progress.</param>
/// <param name="OldestWait">Of the TCP clients that are waiting at its end.</param>
internal sealed record LatencyStep(long Start, long End, double? Median, double Dominant, double Busy, double OldestWait)
{
    public const long LengthMs = 5_000;

    /// <summary>The age at which a proxy counts a request that has no response.</summary>
    public const double OverdueSeconds = 5;

    /// <summary>The last bucket of requests begins here. A longer wait counts as this, so that it does not keep becoming slower.</summary>
    private const double LongestSeconds = 10;

    /// <summary>Whether requests have had no response for long. Nothing more is reported of them until they end.</summary>
    public bool HasOverdueRequests { get; private init; }

    /// <param name="after">Only records that end later are read.</param>
    /// <returns>Those with calls, in order.</returns>
    public static List<LatencyStep> Read(IEnumerable<TrafficSnapshot.Series> all, long after)
    {
        var sums = new SortedDictionary<long, (long Start, long End, TrafficStats Stats)>();
        foreach (var series in all)
        {
            for (var record = series.Read(); record.MoveNext();)
            {
                if (record.End <= after)
                    continue;
                var key = record.End / LengthMs;
                var (start, end, stats) = sums.TryGetValue(key, out var known) ? known : (record.Start, record.End, new TrafficStats());
                record.AddTo(stats, counts: 1, open: 1, rate: 0);
                sums[key] = (Math.Min(start, record.Start), Math.Max(end, record.End), stats);
            }
        }

        return [.. sums.Values.Select(sum => Of(sum.Start, sum.End, sum.Stats)).OfType<LatencyStep>()];
    }

    private static LatencyStep? Of(long start, long end, TrafficStats stats)
    {
        var overdue = stats.Turns is null ? Math.Min(stats.CountOf(RequestOutcome.Overdue), stats.CountOf(RequestOutcome.Unanswered)) : 0;
        var counted = Durations(stats).Append((Seconds: OverdueSeconds, Count: overdue)).Where(calls => calls.Count > 0).ToList();
        var waiting = counted.ConvertAll(calls => (calls.Seconds, Weight: calls.Seconds * calls.Count));
        var length = (end - start) / 1000d;
        var oldestWait = (stats.Turns?.OldestWaitMs ?? 0) / 1000;
        if (oldestWait > 0)
            waiting.Add((Math.Min(oldestWait, LongestSeconds), Math.Min(oldestWait, length)));

        return WeightedMedian(waiting) is { } dominant
            ? new(start, end, WeightedMedian(counted), dominant, waiting.Sum(calls => calls.Weight) / length, oldestWait)
            {
                HasOverdueRequests = overdue > stats.CountOf(RequestOutcome.Late),
            }
            : null;
    }

    /// <summary>A connection that carries HTTP may be reported both ways, and its requests are then the better measure.</summary>
    private static IEnumerable<(double Seconds, double Count)> Durations(TrafficStats stats) => stats is { Requests: 0, Turns: { } turns }
        ? turns.Buckets.Select((count, bucket) => (TurnBuckets.MiddleOf(bucket), count))
        : stats.Latency.ToArray().Select((count, bucket) => (LatencyBuckets.MiddleOf(bucket), count));

    private static double? WeightedMedian(List<(double Seconds, double Weight)> calls)
    {
        var rest = calls.Sum(each => each.Weight) / 2;
        foreach (var (seconds, weight) in calls.OrderBy(each => each.Seconds))
        {
            rest -= weight;
            if (rest <= 0)
                return seconds;
        }

        return null;
    }
}
