using Konsul.Mesh.Server.Features.Traffic;

namespace Konsul.Mesh.Server.Features.Diagnostics.Findings;

/// <summary>A share of an edge's calls that has been bad for a while, and still is.</summary>
/// <param name="Intervals">From the first bad one on.</param>
internal sealed record SustainedFailure(List<CallInterval> Intervals, long Bad)
{
    /// <summary>From the end of the first bad interval to the start of the last, so that no single burst is enough.</summary>
    private const long PersistenceMs = 9_000;

    /// <summary>The newest calls, which must still be bad.</summary>
    private const long TailMs = 9_000;

    private const int MinBadCalls = 3;

    public long Calls => Intervals.Sum(interval => interval.Calls);

    /// <summary>
    /// It looks at all calls first. One proxy of many whose calls all fail hardly shows in their sum, so it then looks at the reports in
    /// which most calls were bad.
    /// </summary>
    /// <param name="recent">Those with calls, in the order of their ends.</param>
    /// <param name="share">Of the calls; more than this must be bad.</param>
    public static SustainedFailure? Find(List<CallInterval> recent, Func<CallInterval, long> bad, double share)
    {
        if (recent is not [.., var newest])
            return null;
        var mostlyBad = recent.FindAll(interval => bad(interval) >= MinBadCalls && bad(interval) > 0.9 * interval.Calls);
        return Among(recent) ?? Among(mostlyBad);

        SustainedFailure? Among(List<CallInterval> intervals)
        {
            var since = intervals.SkipWhile(interval => !Exceeds([interval])).ToList();
            var hasLasted = since.Exists(interval => interval.Start >= since[0].End + PersistenceMs && Exceeds([interval]));
            var goesOn = Exceeds(since.FindAll(interval => interval.End > newest.End - TailMs));
            return hasLasted && goesOn && Exceeds(since) && since.Sum(bad) >= MinBadCalls ? new(since, since.Sum(bad)) : null;
        }

        bool Exceeds(List<CallInterval> intervals) => intervals.Sum(bad) > share * intervals.Sum(interval => interval.Calls);
    }

    public TrafficStats Sum()
    {
        var sum = new TrafficStats();
        Intervals.ForEach(interval => sum.Add(interval.Stats));
        return sum;
    }
}
