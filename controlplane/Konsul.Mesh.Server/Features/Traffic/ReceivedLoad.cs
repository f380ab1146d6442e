namespace Konsul.Mesh.Server.Features.Traffic;

/// <summary>Reads from the reports of destinations when they shed requests, and who sent how many. Times are Unix milliseconds.</summary>
internal sealed class ReceivedLoad(TrafficSnapshot traffic)
{
    private const string ShedFlag = "UO";

    /// <summary>Refusals with a shorter pause between them belong to one overload.</summary>
    private const long LongestPauseMs = 20_000;

    /// <summary>A flood begins some seconds before anything fails.</summary>
    private const long LeadMs = 10_000;
    private const long EarlierMs = 60_000;

    /// <summary>A terminating gateway reports under its own name, and its refusals are those of a circuit breaker.</summary>
    private readonly ILookup<string, TrafficSnapshot.Series> _received = traffic.AllSeries
        .Where(series => series.Key is { Inbound: true, Source.Length: > 0 } && series.Owner == series.Key.Destination)
        .ToLookup(series => series.Key.Destination);

    public IEnumerable<string> Identities => _received.Select(service => service.Key);

    /// <summary>The periods after a time in which a service refused requests at its concurrency limit, oldest first.</summary>
    public List<(long From, long To)> Overloads(string identity, long since)
    {
        List<(long From, long To)> shedding = [];
        var stats = new TrafficStats();
        foreach (var series in _received[identity])
        {
            for (var record = series.Read(); record.MoveNext();)
            {
                if (record.End <= since)
                    continue;
                stats.Clear();
                record.AddTo(stats, counts: 1, open: 0, rate: 0);
                if (stats.Flags.GetValueOrDefault(ShedFlag) > 0)
                    shedding.Add((record.Start, record.End));
            }
        }

        List<(long From, long To)> merged = [];
        foreach (var period in shedding.Order())
        {
            if (merged is [.., var last] && period.From - last.To <= LongestPauseMs)
                merged[^1] = (last.From, Math.Max(last.To, period.To));
            else
                merged.Add(period);
        }

        return merged;
    }

    public List<CallerLoad> Callers(string identity, (long From, long To) period) =>
    [
        .. from series in _received[identity]
           group series by series.Key.Source into caller
           let during = Sum(caller, period.From, period.To)
           let earlier = Sum(caller, period.From - LeadMs - EarlierMs, period.From - LeadMs)
           where during.Stats.Requests > 0
           select new CallerLoad(
               caller.Key,
               during.Stats.Requests,
               Refused: (long)Math.Round(during.Stats.Flags.GetValueOrDefault(ShedFlag)),
               Rate: during.Stats.Requests * 1000d / (period.To - period.From),
               EarlierRate: earlier.Stats.Requests * 1000d / Math.Max(1, period.From - LeadMs - earlier.First)),
    ];

    /// <returns>With the time from which the period has records.</returns>
    private static (TrafficStats Stats, long First) Sum(IEnumerable<TrafficSnapshot.Series> all, long from, long to)
    {
        var (sum, first) = (new TrafficStats(), to);
        foreach (var series in all)
        {
            for (var record = series.Read(); record.MoveNext();)
            {
                first = Math.Min(first, Math.Max(from, record.Start));
                if (record.Overlap(from, to) is > 0 and var overlap)
                    record.AddTo(sum, counts: overlap / (record.End - record.Start), open: 0, rate: 0);
            }
        }

        return (sum, first);
    }
}
