using System.Collections.Immutable;

namespace Konsul.Mesh.Model.Traffic;

/// <summary>The histogram buckets of request durations. They are part of the traffic report's wire format.</summary>
public static class LatencyBuckets
{
    /// <summary>Inclusive upper bounds in seconds. One more bucket holds everything slower.</summary>
    public static ImmutableArray<double> Bounds { get; } =
        [0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.075, 0.1, 0.25, 0.5, 0.75, 1, 2.5, 5, 7.5, 10];

    /// <summary>In seconds. The last bucket has no end, so its start stands for it.</summary>
    public static double MiddleOf(int index) =>
        index < Bounds.Length ? ((index > 0 ? Bounds[index - 1] : 0) + Bounds[index]) / 2 : Bounds[^1];

    /// <summary>In seconds, interpolated within its bucket as Prometheus does; null without requests.</summary>
    public static double? Quantile(ReadOnlySpan<double> buckets, double quantile)
    {
        var rank = 0d;
        foreach (var count in buckets)
            rank += count * quantile;
        if (rank == 0)
            return null;
        for (var i = 0; i < Math.Min(Bounds.Length, buckets.Length); rank -= buckets[i++])
        {
            var lower = i == 0 ? 0 : Bounds[i - 1];
            if (rank <= buckets[i])
                return lower + ((Bounds[i] - lower) * rank / buckets[i]);
        }

        return Bounds[^1];
    }
}
