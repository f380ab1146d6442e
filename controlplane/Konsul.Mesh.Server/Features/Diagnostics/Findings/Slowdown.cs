using Konsul.Mesh.Server.Features.Traffic;

namespace Konsul.Mesh.Server.Features.Diagnostics.Findings;

/// <summary>An edge whose calls take much longer than they did earlier in the last hour. Durations are in seconds.</summary>
/// <remarks>
/// An edge is compared only with its own past, because a long poll or a blocking command is slow by design. The newest steps must all be
/// slow. From them it walks back to where the slow period began, so that an incident never becomes its own baseline. The usual latency is
/// the lower quartile of the steps before that, which earlier incidents do not raise. The median call is tried first, and then
/// <see cref="LatencyStep.Dominant"/>, whose newest step may be a gap.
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
        if (recent.Count > 0 && recent.TrueForAll(step => step.Dominant < leastRise))
            return null;

        var steps = LatencyStep.Read(series, after: now - EdgeSeries.RetentionMs);
        ContinueOverdue(steps, reportedUntil());
        if (steps is not [.., var newest] || now - newest.End > MinSteps * Math.Max(LatencyStep.LengthMs, newest.End - newest.Start))
            return null;

        var medians = steps.FindAll(step => step.Median is not null).ConvertAll(step => (step.Start, step.Median!.Value));
        var dominant = WithoutGaps(steps.ConvertAll(step => (step.Start, step.Dominant)));
        return (newest.Median is null ? null : Among(medians, leastRise, isOfMostCalls: true, newest))
            ?? Among(dominant, leastRise, isOfMostCalls: false, newest)
            ?? (dominant.Count > 1 ? Among(dominant[..^1], leastRise, isOfMostCalls: false, steps[^2]) : null);
    }

    private static Slowdown? Among(List<(long Start, double Seconds)> steps, double leastRise, bool isOfMostCalls, LatencyStep newest)
    {
        if (steps.Count <= MinSteps)
            return null;
        var current = steps[^MinSteps..].Min(step => step.Seconds);
        var onset = steps.FindLastIndex(step => step.Seconds < current / Factor) + 1;
        if (steps[onset].Start - steps[0].Start < MinBaselineMs)
            return null;
        var usual = steps[..onset].Select(step => step.Seconds).Order().ElementAt(onset / 4);
        var isSlow = current >= Factor * usual && current - usual >= leastRise;
        return isSlow ? new(steps[^1].Seconds, usual, steps[onset].Start, isOfMostCalls, newest) : null;
    }

    /// <summary>A rare slow call may miss a step. One quick step between two slow ones therefore counts as slow.</summary>
    private static List<(long Start, double Seconds)> WithoutGaps(List<(long Start, double Seconds)> steps) =>
    [
        .. steps.Select((step, i) => i == 0 || i == steps.Count - 1
            ? step
            : (step.Start, Math.Max(step.Seconds, Math.Min(steps[i - 1].Seconds, steps[i + 1].Seconds)))),
    ];

    /// <summary>Once all callers hang, an edge has no more reports. Its last step then holds for as long as their proxies report.</summary>
    private static void ContinueOverdue(List<LatencyStep> steps, long until)
    {
        while (steps is [.., { HasOverdueRequests: true } last] && last.End + LatencyStep.LengthMs <= until)
            steps.Add(last with { Start = last.End, End = last.End + LatencyStep.LengthMs });
    }
}
