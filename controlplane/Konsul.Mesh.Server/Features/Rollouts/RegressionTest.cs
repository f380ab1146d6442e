using Konsul.Mesh.State.Rollouts;

namespace Konsul.Mesh.Server.Features.Rollouts;

/// <summary>Decides whether the calls of one group got worse than their baseline. It is a pure function of their counts.</summary>
/// <remarks>
/// Every <see cref="CallMetric"/> is a proportion of bad calls, such as those that failed or were slow. Calls are counted in intervals, one
/// for each traffic report. A metric has regressed if all of this holds:
/// <list type="number">
/// <item>The rise matters: the proportion exceeds a limit, which is about twice what it was.</item>
/// <item>The rise is no chance: a G-test finds the two proportions about four standard deviations apart.</item>
/// <item>The rise is no burst: it is still there without the two worst intervals. A severe rise in failures need not wait for that.</item>
/// </list>
/// A rise that only nearly meets them is <see cref="Verdict.Doubtful"/>: it reverts nothing, but keeps the step from passing.
/// <para>
/// A new process is slow until its code is compiled and its caches are filled. So after a cold start, failures count from the first call,
/// but durations only after a warm-up. Until enough later calls are known, slowness is at most doubtful.
/// </para>
/// </remarks>
internal static class RegressionTest
{
    /// <summary>A burst, such as that of a crashed instance, can touch two intervals.</summary>
    public const int BurstIntervals = 2;

    /// <summary>A rise of this size is a regression after one interval.</summary>
    public const double SevereRise = 0.25;

    /// <summary>Four standard deviations, because the test is repeated for each metric and report.</summary>
    public const double CriticalG = 16;

    /// <summary>Two standard deviations keep a change from passing.</summary>
    public const double DoubtfulG = 4;

    public const int MinBadCalls = 5;

    /// <summary>30 s at the default report interval.</summary>
    private const int WarmUpIntervals = 6;

    private const int MinWarmCalls = 30;

    /// <summary>More comes from bursts, which are discounted otherwise.</summary>
    private const double MaxDispersion = 4;

    /// <summary>The baseline drops its worst interval in this many, so that an earlier burst does not raise the limit.</summary>
    private const int IntervalsPerOutlier = 20;

    /// <summary>A fall in failures of this size is a repair.</summary>
    private const double MinRepair = 0.05;

    /// <summary>Makes a baseline of the calls before a change.</summary>
    /// <param name="intervals">Oldest first; at least one.</param>
    public static Baseline Summarize(CallGroup group, IReadOnlyList<CallCounts> intervals, double seconds)
    {
        var outliers = intervals.Count / IntervalsPerOutlier;
        var usual = intervals.OrderByDescending(interval => interval.Errors).Skip(outliers).ToList();
        var total = CallCounts.Sum(usual);
        var metrics = CallMetric.AllFor(total);
        var betterOfLast = intervals.TakeLast(BurstIntervals).MinBy(interval => metrics.Sum(metric => metric.Of(interval).Rate))!;
        var dispersions = metrics.Select(metric => Dispersion(metric, usual, total));
        return new Baseline(group, total, betterOfLast, [.. dispersions], seconds);
    }

    /// <summary>Gives a result for each metric that applies.</summary>
    /// <param name="groups">How many groups are being compared. More of them need stronger evidence.</param>
    public static IEnumerable<Result> Compare(Comparison comparison, int groups)
    {
        var baseline = comparison.Baseline;
        var total = CallCounts.Sum(comparison.Series.Intervals);

        // Each group is another chance of a false alarm. Adding this to the critical G is about a Bonferroni correction.
        var penalty = 2 * Math.Log(groups);

        // A baseline that an earlier release stored has fewer dispersions, and is compared by the metrics that it has.
        foreach (var (metric, dispersion) in CallMetric.AllFor(baseline.Total).Zip(baseline.Dispersion))
        {
            if (!Applies(metric, comparison, total))
                continue;
            yield return metric.IsDuration && comparison.HasColdStart
                ? CompareAfterWarmUp(comparison, total, metric, dispersion, penalty)
                : CompareMetric(comparison, total, metric, dispersion, penalty);
        }
    }

    private static Result CompareAfterWarmUp(Comparison comparison, CallCounts total, CallMetric metric, double dispersion, double penalty)
    {
        var warm = comparison.Series with { Intervals = [.. comparison.Series.Intervals.Skip(WarmUpIntervals)] };
        if (warm.Intervals.Count > BurstIntervals && warm.Calls >= MinWarmCalls)
            return CompareMetric(comparison with { Series = warm }, CallCounts.Sum(warm.Intervals), metric, dispersion, penalty);

        var result = CompareMetric(comparison, total, metric, dispersion, penalty);
        return result.Verdict == Verdict.Healthy ? result : result with { Verdict = Verdict.Doubtful, IsWarmingUp = true };
    }

    /// <summary>
    /// How much more a metric varied between intervals than independent calls would: Pearson's chi-squared per degree of freedom. The
    /// G-test's statistic is divided by it, so a service that is noisy anyway needs stronger evidence.
    /// </summary>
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

        if (comparison.Kind == ComparisonKind.Failures)
            return metric.IsFailure;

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

    private static Result CompareMetric(Comparison comparison, CallCounts total, CallMetric metric, double dispersion, double penalty)
    {
        var (series, baseline, kind) = comparison;
        var usual = metric.Of(baseline.Total);
        var reference = ReferenceOf(metric, baseline);
        var minRise = kind == ComparisonKind.Subsets ? metric.MinRiseBetweenSubsets : metric.MinRise;
        var limit = LimitOf(reference, minRise);

        var withBurst = metric.Of(total);
        var withoutBurst = WithoutBurst(series, metric, limit);
        var after = comparison.SpansRelease ? withoutBurst : withBurst;
        return new Result(metric, Judge(), reference, after);

        Verdict Judge()
        {
            if (IsSevere())
                return Verdict.Regression;
            if (kind == ComparisonKind.OtherMix)
                return Verdict.Healthy;
            if (ClearlyExceeds(withoutBurst, limit))
                return Verdict.Regression;
            return IsDoubtful() ? Verdict.Doubtful : Verdict.Healthy;
        }

        bool IsSevere()
        {
            // A caller that always fails may be the first to report, which raises the share of bad calls but not their number.
            var usualBadCalls = baseline.Group == series.Group ? usual.Bad * series.Seconds / baseline.Seconds : 0;
            var hasMoreBadCalls = withBurst.Bad > 2 * usualBadCalls;
            var severeLimit = Math.Max(limit, reference.Rate + SevereRise);
            return !metric.ComesInWaves && hasMoreBadCalls && ClearlyExceeds(after, severeLimit);
        }

        // This looks at the usual rate and not the reference, so a change cannot pass during an outage that began before it.
        bool IsDoubtful()
        {
            var isWorse = after.Rate > Math.Min(limit, (2 * usual.Rate) + minRise);
            return isWorse && Proportion.G(usual, after) > DoubtfulG + penalty;
        }

        bool ClearlyExceeds(Proportion seen, double rate)
        {
            var evidence = Proportion.G(reference, seen) / Math.Min(dispersion, MaxDispersion);
            return seen.Bad >= MinBadCalls && seen.Rate > rate && evidence > CriticalG + penalty;
        }
    }

    /// <summary>The baseline's usual proportion, or its last one if an outage had already begun: that is not the change's fault.</summary>
    private static Proportion ReferenceOf(CallMetric metric, Baseline baseline)
    {
        var usual = metric.Of(baseline.Total);
        var last = metric.Of(baseline.Last);
        var wasOutage = last.Rate > usual.Rate && Proportion.G(usual, last) > CriticalG;
        return wasOutage ? last : usual;
    }

    /// <summary>Twice the reference, but no more than halfway to 100%, and in any case the metric's smallest rise above it.</summary>
    private static double LimitOf(Proportion reference, double minRise)
    {
        var halfwayToAll = (1 - reference.Rate) / 2;
        var rise = Math.Min(reference.Rate, halfwayToAll);
        return reference.Rate + Math.Max(minRise, rise);
    }

    /// <summary>The calls without the intervals that have the most bad calls beyond the limit.</summary>
    private static Proportion WithoutBurst(Sample.Series series, CallMetric metric, double limit) => series.Intervals
        .Select(metric.Of)
        .OrderByDescending(interval => interval.Bad - (interval.Calls * limit))
        .Skip(BurstIntervals)
        .Aggregate(default(Proportion), (sum, interval) => sum.Plus(interval));

    internal sealed record Result(CallMetric Metric, Verdict Verdict, Proportion Before, Proportion After)
    {
        /// <summary>Whether the calls are slow, but a cold start may explain that.</summary>
        public bool IsWarmingUp { get; init; }

        public double Rise => After.Rate - Before.Rate;
    }
}
