using Konsul.Mesh.State.Rollouts;

namespace Konsul.Mesh.Server.Features.Rollouts;

/// <summary>Takes an outage that has ended out of the calls before a change. It would make a baseline that a bad change can meet.</summary>
/// <remarks>
/// The last intervals show how the service is now. An earlier interval belongs to an outage if it was far worse than they are by any
/// metric, and so do its neighbors, which may hold a part of it. Trouble that keeps returning is how the service is, and stays.
/// </remarks>
internal static class PastOutages
{
    private const int MaxOutages = 2;

    /// <summary>The least rise in a share of bad calls.</summary>
    private const double MinRise = 0.15;

    public static Sample.Series Remove(Sample.Series series)
    {
        var intervals = series.Intervals;
        var present = CallCounts.Sum([.. intervals.TakeLast(RegressionTest.BurstIntervals)]);
        var metrics = CallMetric.AllFor(present);
        var past = intervals.SkipLast(RegressionTest.BurstIntervals).ToList();
        var isBad = past.ConvertAll(interval => metrics.Any(metric => metric.Of(interval).Rate > metric.Of(present).Rate + MinRise));
        var outages = isBad.Where((bad, i) => bad && !isBad.ElementAtOrDefault(i - 1)).Count();
        if (outages is 0 or > MaxOutages)
            return series;

        List<CallCounts> kept = [.. past.Where((_, i) => !IsNearOutage(i)), .. intervals.Skip(past.Count)];
        var (usual, during) = (CallCounts.Sum(kept), CallCounts.Sum([.. past.Where((_, i) => isBad[i])]));
        var isNoChance = metrics.Any(metric => Proportion.G(metric.Of(usual), metric.Of(during)) > RegressionTest.CriticalG);
        return isNoChance ? series with { Intervals = kept, Seconds = series.Seconds * kept.Count / intervals.Count } : series;

        bool IsNearOutage(int i) => isBad[i] || isBad.ElementAtOrDefault(i - 1) || isBad.ElementAtOrDefault(i + 1);
    }
}
