using Konsul.Mesh.Contracts.Traffic;
using Konsul.Mesh.Model.Traffic;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Features.Traffic;

/// <summary>The part of <see cref="TrafficStats"/> that only TCP edges have; see TurnReport in traffic.proto.</summary>
internal sealed class TurnCounts
{
    private const int Digits = 3;

    /// <summary>By <see cref="TurnBuckets"/>.</summary>
    public double[] Buckets { get; } = new double[TurnBuckets.Count];

    public double Waiting { get; set; }

    public double OldestWaitMs { get; set; }

    /// <summary>Limits the counts, which a proxy may overstate.</summary>
    public static TurnCounts Of(TurnReport report)
    {
        var turns = new TurnCounts
        {
            Waiting = Math.Min(report.Waiting, ReportValidator.MaxCount),
            OldestWaitMs = Math.Min(report.OldestWaitMs, uint.MaxValue),
        };
        foreach (var (bucket, count) in report.Counts.Where(each => each.Key < TurnBuckets.Count))
            turns.Buckets[bucket] = Math.Min(count, ReportValidator.MaxCount);
        return turns;
    }

    public void Add(TurnCounts other, double weight)
    {
        for (var i = 0; i < Buckets.Length; i++)
            Buckets[i] += other.Buckets[i] * weight;
        Waiting += other.Waiting * weight;
        OldestWaitMs = Math.Max(OldestWaitMs, other.OldestWaitMs);
    }

    public TurnStats ToTurnStats() => new()
    {
        Count = (long)(Buckets.Sum() + 0.5),
        P50Ms = QuantileMs(0.5),
        P95Ms = QuantileMs(0.95),
        P99Ms = QuantileMs(0.99),
        Waiting = (long)(Waiting + 0.5),
        OldestWaitMs = (long)OldestWaitMs,
    };

    private double? QuantileMs(double quantile) =>
        TurnBuckets.Quantile(Buckets, quantile) is { } seconds ? Math.Round(1000 * seconds, Digits) : null;
}
