namespace Konsul.Mesh.Model.Traffic;

/// <summary>
/// The histogram buckets of turns. A turn is the time from a TCP client's last bytes to the server's next ones. The buckets are part of the
/// traffic report's wire format.
/// </summary>
/// <remarks>Each doubling from 15 µs to 128 s has four buckets, so a quantile is off by less than a tenth.</remarks>
public static class TurnBuckets
{
    public const int Count = 93;

    private const int PerDoubling = 4;

    /// <summary>The first bucket ends at 2 to the power of this, in seconds.</summary>
    private const int FirstExponent = -16;

    public static int IndexOf(double seconds) =>
        (int)Math.Clamp(Math.Ceiling((Math.Log2(seconds) - FirstExponent) * PerDoubling), 0, Count - 1);

    /// <summary>The geometric middle of a bucket, in seconds.</summary>
    public static double MiddleOf(int index) => Math.Pow(2, FirstExponent + ((index - 0.5) / PerDoubling));

    /// <summary>In seconds; null without turns.</summary>
    public static double? Quantile(ReadOnlySpan<double> buckets, double quantile)
    {
        var rank = 0d;
        foreach (var count in buckets)
            rank += count * quantile;
        if (rank == 0)
            return null;
        var index = 0;
        while (index < buckets.Length - 1 && rank > buckets[index])
            rank -= buckets[index++];
        return MiddleOf(index);
    }
}
