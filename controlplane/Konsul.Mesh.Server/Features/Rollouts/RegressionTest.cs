using Konsul.Mesh.State.Rollouts;

namespace Konsul.Mesh.Server.Features.Rollouts;

/// <summary>
/// Decides whether calls got worse, as a pure function of their counts. Every <see cref="CallMetric"/> is a proportion. A regression
/// exceeds the metric's limit, is significant in a G-test scaled by the baseline's dispersion, and is either severe or holds without its
/// worst intervals.
/// </summary>
internal static class RegressionTest
{
    /// <summary>A burst, such as that of a crashed instance, can touch two intervals.</summary>
    public const int BurstIntervals = 2;

    /// <summary>A rise of this size is a regression after one interval.</summary>
    public const double SevereRise = 0.25;

    /// <summary>Four standard deviations, because the test is repeated for each metric and report.</summary>
    private const double CriticalG = 16;

    /// <summary>Two standard deviations keep a change from passing.</summary>
    private const double DoubtfulG = 4;

    private const int MinBadCalls = 5;

    /// <summary>More comes from bursts, which are discounted otherwise.</summary>
    private const double MaxDispersion = 4;

    /// <summary>The baseline drops its worst interval in this many, so that an earlier burst does not raise the limit.</summary>
    private const int IntervalsPerOutlier = 20;

    /// <summary>A fall in failures of this size is a repair.</summary>
    private const double MinRepair = 0.05;

    /// <param name="intervals">Oldest first; at least one.</param>
    public static Baseline Summarize(CallGroup group, IReadOnlyList<CallCounts> intervals, double seconds)
    {
        List<CallCounts> usual = [.. intervals.OrderByDescending(c => c.Errors).Skip(intervals.Count / IntervalsPerOutlier)];
        var total = CallCounts.Sum(usual);
        var metrics = CallMetric.AllFor(total);
        var last = intervals.TakeLast(BurstIntervals).MinBy(c => metrics.Sum(metric => metric.Of(c).Rate))!;
        return new(group, total, last, [.. metrics.Select(metric => Dispersion(metric, usual, total))], seconds);
    }

    /// <summary>A baseline of an older server has fewer dispersions, and is compared by the metrics that it knew.</summary>
    /// <param name="groups">How many groups are being compared. More of them need stronger evidence.</param>
    public static IEnumerable<Result> Compare(Comparison comparison, int groups)
    {
        var baseline = comparison.Baseline;
        var total = CallCounts.Sum(comparison.Series.Intervals);
        var penalty = 2 * Math.Log(groups);
        return
            from pair in CallMetric.AllFor(baseline.Total).Zip(baseline.Dispersion, (metric, dispersion) => (metric, dispersion))
            where Applies(pair.metric, comparison, total)
            select Compare(comparison, total, pair.metric, pair.dispersion, penalty);
    }

    /// <summary>Pearson's chi-squared per degree of freedom.</summary>
    private static double Dispersion(CallMetric metric, List<CallCounts> intervals, CallCounts total)
    {
        var rate = metric.Of(total).Rate;
        var samples = intervals.Select(metric.Of).Where(s => s.Calls > 0).ToList();
        if (rate is 0 or 1 || samples.Count < 2)
            return 1;
        var chiSquared = samples.Sum(s => s.Calls * Math.Pow(s.Rate - rate, 2)) / (rate * (1 - rate));
        return Math.Round(Math.Max(1, chiSquared / (samples.Count - 1)), 2);
    }

    private static bool Applies(CallMetric metric, Comparison comparison, CallCounts after)
    {
        var before = comparison.Baseline.Total;
        if (metric.Of(before).Calls == 0 || metric.Of(after).Calls == 0)
            return false;

        // Calls that failed at once take longer when they succeed.
        var repaired = CallMetric.Failed(before) - CallMetric.Failed(after);
        if (metric.IsDuration)
            return repaired <= MinRepair && comparison.Kind != ComparisonKind.OtherMix;
        if (metric.Name != CallMetric.Retries)
            return true;

        // Without retries this metric repeats the errors. A change that retries a client error, such as 409, moves those calls into it.
        var retried = new Proportion(after.Outcomes.Retried, after.Calls).Rate;
        var fewerClientErrors = ((double)before.ClientErrors / before.Calls) - ((double)after.ClientErrors / after.Calls);
        var retriesClientErrors = before.Outcomes.Retried == 0 && fewerClientErrors > retried / 2;
        return retried > 0 && !(retriesClientErrors && comparison.Kind != ComparisonKind.Subsets);
    }

    private static Result Compare(Comparison comparison, CallCounts total, CallMetric metric, double dispersion, double penalty)
    {
        var (series, baseline, kind) = comparison;
        var before = metric.Of(baseline.Total);

        // An outage that had already begun is not the change's fault.
        var last = metric.Of(baseline.Last);
        var reference = last.Rate > before.Rate && Proportion.G(before, last) > CriticalG ? last : before;

        // The limit is twice the reference, but never more than halfway to 100%.
        var minRise = kind == ComparisonKind.Subsets ? metric.MinRiseBetweenSubsets : metric.MinRise;
        var limit = reference.Rate + Math.Max(minRise, Math.Min(reference.Rate, (1 - reference.Rate) / 2));

        var worstFirst = series.Intervals.Select(metric.Of).OrderByDescending(s => s.Bad - (s.Calls * limit));
        var withoutBurst = worstFirst.Skip(BurstIntervals).Aggregate(default(Proportion), (sum, s) => sum.Plus(s));
        var after = comparison.SpansRelease ? withoutBurst : metric.Of(total);

        // A caller that always fails may be the first to report, which raises the share of bad calls but not their number.
        var usualBad = baseline.Group == series.Group ? before.Bad * series.Seconds / baseline.Seconds : 0;
        var isSevere = !metric.IsDuration && metric.Of(total).Bad > 2 * usualBad
            && Exceeds(after, Math.Max(limit, reference.Rate + SevereRise));
        return new(metric, isSevere ? Verdict.Regression : MildVerdict(), reference, after);

        Verdict MildVerdict()
        {
            if (kind == ComparisonKind.OtherMix)
                return Verdict.Healthy;
            if (Exceeds(withoutBurst, limit))
                return Verdict.Regression;
            var isWorse = after.Rate > Math.Min(limit, (2 * before.Rate) + minRise);
            return isWorse && Proportion.G(before, after) > DoubtfulG + penalty ? Verdict.Doubtful : Verdict.Healthy;
        }

        bool Exceeds(Proportion seen, double rate) =>
            seen.Bad >= MinBadCalls && seen.Rate > rate
                && Proportion.G(reference, seen) / Math.Min(dispersion, MaxDispersion) > CriticalG + penalty;
    }

    internal sealed record Result(CallMetric Metric, Verdict Verdict, Proportion Before, Proportion After)
    {
        public double Rise => After.Rate - Before.Rate;
    }
}
