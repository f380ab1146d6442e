using Konsul.Mesh.Server.Features.Traffic;

namespace Konsul.Mesh.Server.Features.Diagnostics.Findings;

/// <summary>The calls of one proxy's report on one edge.</summary>
/// <param name="Start">In Unix milliseconds, as is <paramref name="End"/>.</param>
internal sealed record CallInterval(long Start, long End, TrafficStats Stats)
{
    /// <summary>Errors with these flags are what the configuration asks for, or have a check of their own.</summary>
    private static readonly string[] OtherFlags = ["FI", "RL", "UAEX", "DPE"];

    /// <summary>Without the denied ones.</summary>
    public long Calls => Stats.Requests + Stats.Connections - Stats.Denied;

    public long MeshErrors { get; } = Stats.MeshErrors;

    /// <summary>The errors that are responses of the app.</summary>
    public long AppErrors
    {
        get
        {
            var flagged = Stats.MeshFlags.Sum(flag => flag.Value) + OtherFlags.Sum(Stats.Flags.GetValueOrDefault);
            return Stats.Requests == 0 ? 0 : Math.Max(0, Stats.Errors - (long)flagged);
        }
    }

    /// <param name="isWanted">By a record's start and end. Those that it leaves out cost almost nothing.</param>
    /// <returns>In the order of their ends.</returns>
    public static List<CallInterval> Read(IEnumerable<TrafficSnapshot.Series> all, Func<long, long, bool> isWanted)
    {
        List<CallInterval> intervals = [];
        foreach (var series in all)
        {
            for (var record = series.Read(); record.MoveNext();)
            {
                if (!isWanted(record.Start, record.End))
                    continue;
                var stats = new TrafficStats();
                record.AddTo(stats, counts: 1, open: 0, rate: 0);
                intervals.Add(new CallInterval(record.Start, record.End, stats));
            }
        }

        return [.. intervals.OrderBy(interval => interval.End)];
    }
}
