using System.Collections.Immutable;
using Konsul.Mesh.Server.Features.Traffic;
using Konsul.Mesh.State.Rollouts;

namespace Konsul.Mesh.Server.Features.Rollouts;

/// <summary>
/// Turns the reports of a period into counts of the calls that started in it. A long call is reported twice: as overdue while it is open,
/// and as late when it ends. It counts the first time. Of its end only an error counts, and only if it became overdue in this period,
/// because the calls that an earlier change left hanging are not the fault of this one. Likewise, no more connections count as cut than
/// have begun in this period.
/// </summary>
internal static class StartedCalls
{
    /// <param name="intervals">Oldest first.</param>
    public static IEnumerable<CallCounts> Of(IEnumerable<TrafficStats> intervals)
    {
        var open = 0L;
        var uncut = 0L;
        foreach (var stats in intervals)
        {
            var overdue = stats.CountOf(RequestOutcome.Overdue);
            var late = stats.CountOf(RequestOutcome.Late);
            var lateOfThisPeriod = Math.Min(late, open + overdue);
            open += overdue - lateOfThisPeriod;

            // Reports do not say which late calls failed, so the earlier ones get their share of the errors.
            var earlierShare = late > 0 ? (double)(late - lateOfThisPeriod) / late : 0;
            var earlierErrors = (long)Math.Round(earlierShare * stats.CountOf(RequestOutcome.LateErrors));

            uncut += stats.CountOf(RequestOutcome.Relayed);
            var cut = Math.Min(stats.CountOf(RequestOutcome.Cut), uncut);
            uncut -= cut;

            var started = stats.Requests + stats.Connections + overdue - late;
            var latency = LatencyOf(stats, late - stats.CountOf(RequestOutcome.LateStreams));
            yield return new(started, Math.Max(0, stats.Errors - earlierErrors), stats.Denied, stats.ClientErrors, latency)
            {
                Outcomes = OutcomesOf(stats) with { Cut = cut },
            };
        }
    }

    /// <summary>Without the late calls, which are the slowest unless they are streams.</summary>
    private static ImmutableArray<long> LatencyOf(TrafficStats stats, long late)
    {
        var buckets = Array.ConvertAll(stats.Latency.ToArray(), count => (long)count);
        for (var i = buckets.Length - 1; i >= 0; i--)
        {
            var removed = Math.Clamp(late, 0, buckets[i]);
            buckets[i] -= removed;
            late -= removed;
        }

        return [.. buckets.AsSpan().TrimEnd(0L)];
    }

    private static CallOutcomes OutcomesOf(TrafficStats stats) => new(
        stats.CountOf(RequestOutcome.Unanswered),
        stats.CountOf(RequestOutcome.Unfinished),
        stats.CountOf(RequestOutcome.Retried),
        stats.CountOf(RequestOutcome.Redirects),
        stats.CountOf(RequestOutcome.Unrouted),
        stats.CountOf(RequestOutcome.Unexamined),
        stats.CountOf(RequestOutcome.Relayed));
}
