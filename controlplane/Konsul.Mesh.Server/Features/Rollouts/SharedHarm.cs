using Konsul.Mesh.State.Rollouts;

namespace Konsul.Mesh.Server.Features.Rollouts;

/// <summary>Keeps harm that the old instances share out of the verdict on a version. A failing dependency is the usual cause.</summary>
internal static class SharedHarm
{
    /// <summary>The least rise in a share of bad calls that makes an outage.</summary>
    private const double MinOutageRise = 0.15;

    /// <summary>The old instances share a rise if they have this part of its bad calls. They usually get most calls.</summary>
    private const double MinSharedPart = 0.5;

    /// <summary>
    /// Takes the outages of the old instances out of every group. Comparing the arms does not cancel an outage, because callers move their
    /// calls while it lasts: an arm that had more of its calls in that time would look worse, though it did no worse at any moment.
    /// </summary>
    /// <remarks>
    /// An interval stays if the version did far worse than the old instances even then. The neighbors of an outage may hold a part of it,
    /// and go with it. If nothing would be left, the trouble is how the service is now, and the arms are compared as they are.
    /// </remarks>
    public static IReadOnlyList<Sample.Series> WithoutOutages(TrialSample trial, IReadOnlyList<Sample.Series> groups)
    {
        if (trial.Past is not { } past)
            return groups;

        var (ofOld, ofNew) = (ByInterval(trial.Old), ByInterval(trial.New));
        var metrics = CallMetric.AllFor(past);
        var outages = ofOld.Keys.Where(IsSharedOutage).ToList();
        var removed = outages.SelectMany(number => new[] { number - 1, number, number + 1 }).ToHashSet();
        if (removed.Count == 0 || ofNew.Keys.All(removed.Contains))
            return groups;

        return [.. groups.Select(series => Without(series, removed)).Where(series => series.Intervals.Count > 0)];

        bool IsSharedOutage(long number) => metrics.Any(metric => Exceeds(metric, ofOld[number], past, MinOutageRise))
            && !(ofNew.TryGetValue(number, out var held) && metrics.Any(m => Exceeds(m, held, ofOld[number], RegressionTest.SevereRise)));
    }

    /// <summary>Whether the old instances account for a rise in the bad calls of the service, or of one of its callers or routes.</summary>
    public static bool Explains(TrialSample trial, RegressionTest.Result rise)
    {
        var (ofOld, ofNew) = (rise.Metric.Of(TrialSample.Sum(trial.Old)), rise.Metric.Of(TrialSample.Sum(trial.New)));
        var isVersionWorse = ofNew.Rate > 2 * ofOld.Rate && Proportion.G(ofOld, ofNew) > RegressionTest.DoubtfulG;
        var usualRate = trial.Past is { } past ? rise.Metric.Of(past).Rate : 0;
        var extraOfOld = ofOld.Bad - (usualRate * ofOld.Calls);
        var extraOfGroup = rise.Rise * rise.After.Calls;
        return !isVersionWorse && extraOfOld >= MinSharedPart * extraOfGroup;
    }

    private static bool Exceeds(CallMetric metric, CallCounts counts, CallCounts reference, double rise)
    {
        var (seen, usual) = (metric.Of(counts), metric.Of(reference));
        return seen.Rate > usual.Rate + rise && Proportion.G(usual, seen) > RegressionTest.CriticalG;
    }

    private static Dictionary<long, CallCounts> ByInterval(List<Sample.Series> arm) => arm
        .SelectMany(series => series.Numbers.Zip(series.Intervals, (number, counts) => (Number: number, Counts: counts)))
        .GroupBy(interval => interval.Number, interval => interval.Counts)
        .ToDictionary(alike => alike.Key, alike => CallCounts.Sum([.. alike]));

    private static Sample.Series Without(Sample.Series series, HashSet<long> removed)
    {
        var kept = series.Numbers.Index().Where(interval => !removed.Contains(interval.Item)).ToList();
        return series with
        {
            Intervals = [.. kept.Select(interval => series.Intervals[interval.Index])],
            Numbers = [.. kept.Select(interval => interval.Item)],
            Seconds = series.Seconds * kept.Count / series.Intervals.Count,
        };
    }
}
