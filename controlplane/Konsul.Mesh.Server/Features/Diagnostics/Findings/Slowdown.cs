using Konsul.Mesh.Server.Features.Traffic;

namespace Konsul.Mesh.Server.Features.Diagnostics.Findings;

/// <summary>An edge whose calls take much longer than they did earlier in the last hour. Durations are in seconds.</summary>
/// <remarks>
/// An edge is compared only with its own past, because a long poll or a blocking command is slow by design. The newest steps must all be
/// slow. From them it walks back to where the slow period began, so that an incident never becomes its own baseline. The usual latency is
/// the median of the steps before that. The median call is tried first, and then <see cref="LatencyStep.Dominant"/>.
/// </remarks>
/// <param name="SinceMs">In Unix milliseconds.</param>
/// <param name="IsOfMostCalls">Whether the median call has become slow, and not only some.</param>
internal sealed record Slowdown(double Now, double Usual, long SinceMs, bool IsOfMostCalls, LatencyStep Newest)
{
    private const double Factor = 3;

    /// <summary>The steps that must be slow. One pause may straddle two.</summary>
    private const int MinSteps = 3;

    /// <summary>Three reports, with room for their jitter.</summary>
    private const long MinBaselineMs = 14_000;

    /// <param name="leastRise">Less than this is no slowdown.</param>
    /// <param name="now">In Unix milliseconds.</param>
    /// <param name="reportedUntil">When the caller's proxies last reported.</param>
    /// <returns>Null if it has not become slow, or has had too few calls to tell.</returns>
    public static Slowdown? Find(IReadOnlyList<TrafficSnapshot.Series> series, double leastRise, long now, Func<long> reportedUntil)
    {
        // Most edges are quick, which their newest records show.
        var recent = LatencyStep.Read(series, after: now - (MinSteps * LatencyStep.LengthMs));
        if (recent is [.., var last] && Math.Max(last.Dominant, last.Median ?? 0) < leastRise)
            return null;

        var steps = LatencyStep.Read(series, after: now - EdgeSeries.RetentionMs);
        ContinueOverdue(steps, reportedUntil());
        if (steps is not [.., var newest] || now - newest.End > MinSteps * Math.Max(LatencyStep.LengthMs, newest.End - newest.Start))
            return null;
        return Among(step => step.Median, isOfMostCalls: true) ?? Among(step => step.Dominant, isOfMostCalls: false);

        Slowdown? Among(Func<LatencyStep, double?> measure, bool isOfMostCalls)
        {
            var measured = steps.FindAll(step => measure(step) is not null).ConvertAll(step => (step.Start, Value: measure(step)!.Value));
            if (measure(newest) is null || measured.Count <= MinSteps)
                return null;
            var current = measured[^MinSteps..].Min(step => step.Value);
            var onset = measured.FindLastIndex(step => step.Value < current / Factor) + 1;
            if (measured[onset].Start - measured[0].Start < MinBaselineMs)
                return null;
            var usual = measured[..onset].Select(step => step.Value).Order().ElementAt(onset / 2);
            var isSlow = current >= Factor * usual && current - usual >= leastRise;
            return isSlow ? new(measure(newest)!.Value, usual, measured[onset].Start, isOfMostCalls, newest) : null;
        }
    }

    /// <summary>Once all callers hang, an edge has no more reports. Its last step then holds for as long as their proxies report.</summary>
    private static void ContinueOverdue(List<LatencyStep> steps, long until)
    {
        while (steps is [.., { HasOverdueRequests: true } last] && last.End + LatencyStep.LengthMs <= until)
            steps.Add(last with { Start = last.End, End = last.End + LatencyStep.LengthMs, Median = null });
    }
}
