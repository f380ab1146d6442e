using System.Globalization;
using Konsul.Mesh.Model.Traffic;
using Konsul.Mesh.State.Rollouts;

namespace Konsul.Mesh.Server.Features.Rollouts;

/// <summary>
/// Decides whether calls got worse, as a pure function of their counts. Every metric is a proportion. A regression exceeds the metric's
/// limit, is significant in a G-test scaled by the baseline's dispersion, and is either severe or holds without its worst intervals.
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

    private const double MinLatencyRiseSeconds = 0.02;

    /// <param name="intervals">Oldest first; at least one.</param>
    public static Baseline Summarize(CallGroup group, IReadOnlyList<CallCounts> intervals, double seconds)
    {
        var latest = intervals.TakeLast(BurstIntervals);
        intervals = [.. intervals.OrderByDescending(c => c.Errors).Skip(intervals.Count / IntervalsPerOutlier)];
        var total = CallCounts.Sum(intervals);
        var metrics = MetricsOf(total);
        return new(group, total, latest.MinBy(c => metrics.Sum(metric => metric.Of(c).Rate))!, [.. metrics.Select(Dispersion)], seconds);

        // Pearson's chi-squared per degree of freedom.
        double Dispersion(Metric metric)
        {
            var (rate, samples) = (metric.Of(total).Rate, intervals.Select(metric.Of).Where(s => s.Calls > 0).ToList());
            if (rate is 0 or 1 || samples.Count < 2)
                return 1;
            var chiSquared = samples.Sum(s => s.Calls * Math.Pow(s.Rate - rate, 2)) / (rate * (1 - rate));
            return Math.Round(Math.Max(1, chiSquared / (samples.Count - 1)), 2);
        }
    }

    /// <param name="groups">How many groups are being compared. More of them need stronger evidence.</param>
    /// <param name="onlySevere">For calls that may be of another mix than the baseline's.</param>
    public static IEnumerable<Result> Compare(
        Baseline baseline, Sample.Series series, int groups, bool onlySevere)
    {
        var intervals = series.Intervals;
        var (total, penalty) = (CallCounts.Sum(intervals), 2 * Math.Log(groups));

        // Calls that failed at once take longer when they succeed.
        var isRepaired = Failed(baseline.Total) - Failed(total) > 0.05;
        foreach (var (metric, dispersion) in MetricsOf(baseline.Total).Zip(baseline.Dispersion))
        {
            var (before, last, after) = (metric.Of(baseline.Total), metric.Of(baseline.Last), metric.Of(total));
            if (before.Calls == 0 || after.Calls == 0 || (metric.IsLatency && (isRepaired || onlySevere)))
                continue;

            // An outage that had already begun is not the change's fault.
            var reference = last.Rate > before.Rate && G(before, last) > CriticalG ? last : before;
            var limit = reference.Rate + Math.Max(metric.MinRise, Math.Min(reference.Rate, (1 - reference.Rate) / 2));
            var steady = intervals.Select(metric.Of).OrderByDescending(s => s.Bad - (s.Calls * limit)).Skip(BurstIntervals)
                .Aggregate(default(Proportion), (sum, s) => new(sum.Bad + s.Bad, sum.Calls + s.Calls));

            // A caller that always fails may be the first to report, which raises the share of bad calls but not their number.
            var usual = baseline.Group == series.Group ? before.Bad * series.Seconds / baseline.Seconds : 0;
            var isSevere = !metric.IsLatency && after.Bad > 2 * usual && Exceeds(after, Math.Max(limit, reference.Rate + SevereRise));
            var verdict = Verdict.Healthy;
            if (isSevere || (!onlySevere && Exceeds(steady, limit)))
                verdict = Verdict.Regression;
            else if (!onlySevere && after.Rate > Math.Min(limit, (2 * before.Rate) + metric.MinRise)
                && G(before, after) > DoubtfulG + penalty)
                verdict = Verdict.Doubtful;
            yield return new(metric.Name, verdict, metric.Outcome, reference, after);

            bool Exceeds(Proportion seen, double rate) =>
                seen.Bad >= MinBadCalls && seen.Rate > rate
                    && G(reference, seen) / Math.Min(dispersion, MaxDispersion) > CriticalG + penalty;
        }
    }

    /// <summary>The share of calls that did not succeed, for any reason.</summary>
    public static double Failed(CallCounts c) => new Proportion(c.Errors + c.Denied + c.ClientErrors, c.Calls).Rate;

    /// <summary>The order is stored in <see cref="Baseline.Dispersion"/>.</summary>
    private static Metric[] MetricsOf(CallCounts baseline) =>
    [
        new("errors", "failed", 0.01, c => new(c.Errors, c.Calls - c.Denied)),
        new("denials", "were denied", 0.01, c => new(c.Denied, c.Calls)),
        new("client-errors", "were rejected as client errors", 0.1, c => new(c.ClientErrors, c.Calls - c.Denied)),
        Latency(baseline, quantile: 0.5, minRise: 0.4),
        Latency(baseline, quantile: 0.95, minRise: 0.1),
    ];

    /// <summary>Counts the requests that took at least twice as long as a quantile of the baseline.</summary>
    private static Metric Latency(CallCounts baseline, double quantile, double minRise)
    {
        var (bounds, seconds) = (LatencyBuckets.Bounds, LatencyBuckets.Quantile([.. baseline.Latency], quantile) ?? 0);
        var bucket = Math.Min(bounds.Count(bound => bound < seconds + Math.Max(seconds, MinLatencyRiseSeconds)), bounds.Length - 1);
        var outcome = $"took over {DurationText.Format(TimeSpan.FromSeconds(bounds[bucket]))}";
        return new("latency", outcome, minRise, c => new(c.Latency.Skip(bucket + 1).Sum(), c.Latency.Sum()), IsLatency: true);
    }

    /// <summary>The likelihood ratio statistic for two proportions being equal.</summary>
    private static double G(Proportion a, Proportion b)
    {
        return 2 * (LogLikelihood(a) + LogLikelihood(b) - LogLikelihood(new(a.Bad + b.Bad, a.Calls + b.Calls)));

        static double LogLikelihood(Proportion p) =>
            p.Rate is > 0 and < 1 ? (p.Bad * Math.Log(p.Rate)) + ((p.Calls - p.Bad) * Math.Log(1 - p.Rate)) : 0;
    }

    internal readonly record struct Proportion(long Bad, long Calls)
    {
        public double Rate => Calls > 0 ? Math.Min(1, (double)Bad / Calls) : 0;

        public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{100 * Rate:0.#}% ({Bad} of {Calls})");
    }

    /// <param name="Outcome">What happened to the bad calls, such as "failed".</param>
    internal sealed record Result(string Metric, Verdict Verdict, string Outcome, Proportion Before, Proportion After);

    private sealed record Metric(string Name, string Outcome, double MinRise, Func<CallCounts, Proportion> Of, bool IsLatency = false);
}
