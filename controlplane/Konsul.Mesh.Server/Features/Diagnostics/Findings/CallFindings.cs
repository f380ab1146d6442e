using Konsul.Mesh.Model.Egress;
using Konsul.Mesh.Server.Features.Traffic;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Features.Diagnostics.Findings;

/// <summary>
/// Judges the real calls between services, and knows no cause. So it also finds a fault for which there is no check. Both check and
/// explain report these.
/// </summary>
/// <remarks>
/// The callers' proxies are believed, because they count a call once and with its final result. The destination's view is used only for
/// callers that do not report here. It includes attempts that were retried elsewhere, so there most calls must fail.
/// </remarks>
internal sealed class CallFindings(MeshFacts facts, TrafficSnapshot traffic)
{
    private const double FailingShare = 0.05;

    /// <summary>A caller that hedges abandons up to one call for each that is answered.</summary>
    private const double MostCalls = 0.55;
    private const double ManyCalls = 0.25;
    private const double NearlyAllCalls = 0.9;

    private const long WindowMs = 60_000;
    private const int MinReports = 4;

    private readonly long _now = traffic.Window.To.ToUnixTimeMilliseconds();

    public OverloadFindings Overloads { get; } = new(facts, traffic);

    /// <param name="include">Selects by source and destination.</param>
    public IEnumerable<FailingCalls> Find(Func<string, string, bool> include)
    {
        var counted = traffic.AllSeries.Where(series => series.Key is { CountedBy: CountedBy.Proxy, Source.Length: > 0 }).ToList();
        var reporting = traffic.AllSeries
            .Where(series => !series.Key.Inbound && HasRecentRecord(series))
            .Select(series => series.Key.Source)
            .ToHashSet();
        var edges = counted
            .Where(series => !series.Key.Inbound || series.Key.Datacenter.Length > 0 || !reporting.Contains(series.Key.Source))
            .Where(series => !ExternalHost.IsAuthority(series.Key.Destination) && include(series.Key.Source, series.Key.Destination))
            .GroupBy(series => series.Key with { Subset = "", Protocol = default });
        foreach (var edge in edges)
        {
            if (Judge(edge.Key, [.. edge]) is { } finding)
                yield return new FailingCalls(edge.Key, finding);
        }
    }

    private static (string What, string Fix) Describe(string flag, string destination) => flag switch
    {
        "UH" => ("there is no healthy endpoint", $"Start or repair the instances of {destination}."),
        "UF" => ("the proxies cannot connect",
            $"Check the firewalls and the network on the way to {destination}, and that its app listens."),
        "UC" => ("connections break before the response",
            $"Look for crashes of {destination}, and for a firewall that resets connections."),
        "UT" => ("responses do not come in time", $"Find out why {destination} is slow, or raise the route's timeout."),
        "UO" => ("a concurrency limit is reached", $"Add instances of {destination}, or raise the limit."),
        "OM" => ("a proxy is short of memory", "Raise its memory limit."),
        "NI" => ("a proxy has no valid certificate", "Its log says why it cannot get one."),
        _ => ("a proxy resets them", "Read the proxies' logs."),
    };

    private static string Name(EdgeKey edge)
    {
        var other = edge.Datacenter.Length > 0 ? $" in {edge.Datacenter}" : "";
        return edge.Inbound ? $"from {edge.Source}{other} to {edge.Destination}" : $"from {edge.Source} to {edge.Destination}{other}";
    }

    private Finding? Judge(EdgeKey edge, List<TrafficSnapshot.Series> series)
    {
        var recent = CallInterval.Read(series, IsRecent).FindAll(interval => interval.Calls > 0);
        if (recent is not [.., var newest] || !IsCurrent(newest.Start, newest.End))
            return null;

        var meshShare = edge.Inbound ? MostCalls : FailingShare;
        if (SustainedFailure.Find(recent, interval => interval.MeshErrors, meshShare) is { } failure)
        {
            var flag = failure.Sum().MeshFlags.MaxBy(each => each.Value).Key;
            var (what, fix) = Describe(flag, edge.Destination);
            var finding = Finding.Error($"{Count(failure, edge)} failed in the mesh, because {what} ({flag}).", fix);
            return flag is "UO" or "UT" ? WithOverload(finding, failure, edge) : finding;
        }

        var hasLateOnes = recent.Exists(interval => interval.Stats.CountOf(RequestOutcome.AbandonedLate) > 0);
        var countsLateOnes = hasLateOnes && WasPrompt(series);
        if (SustainedFailure.Find(recent, Lost, MostCalls) is { } lost)
            return MayBeLongPolls(lost) ? AbandonedOrLongPolls(lost, edge) : Abandoned(Outcome.Error, lost, edge);
        if (edge.Inbound)
            return null;
        if (SustainedFailure.Find(recent, Lost, ManyCalls) is { } many)
            return Abandoned(Outcome.Warning, many, edge);

        return SustainedFailure.Find(recent, interval => interval.AppErrors, FailingShare) is not { } errors ? null : Finding.Warning(
            $"{Count(errors, edge)} got an error from the app of {edge.Destination}, not from a proxy.",
            $"Read its log. `konsulctl stat {edge.Destination} --by route` shows which routes fail.");

        long Lost(CallInterval interval) =>
            interval.MeshErrors + interval.Stats.Abandoned - (countsLateOnes ? 0 : interval.Stats.CountOf(RequestOutcome.AbandonedLate));
    }

    /// <summary>Most of the callers waited for long, and the app answers others, so it does not simply hang.</summary>
    private static bool MayBeLongPolls(SustainedFailure failure) =>
        failure.Sum().CountOf(RequestOutcome.AbandonedLate) > failure.Bad / 2.0 && failure.Bad < NearlyAllCalls * failure.Calls;

    private Finding AbandonedOrLongPolls(SustainedFailure failure, EdgeKey edge) => Finding.Warning(
        $"{Count(failure, edge)} got no response before their caller gave up, most of them after 20 s or more.",
        $"If they are long polls, nothing is wrong. Otherwise find out why {edge.Destination} is slow.");

    /// <summary>The destination's proxies tell whether the calls are lost on the way or in the app.</summary>
    private Finding Abandoned(Outcome severity, SustainedFailure failure, EdgeKey edge)
    {
        var message = $"{Count(failure, edge)} got no response before their caller gave up.";
        var identities = traffic.Aliases.IdentitiesOf(edge.Destination).Append(edge.Destination).ToList();
        var inbound = traffic.AllSeries.Where(s => s.Key.Inbound && s.Key.Source == edge.Source && identities.Contains(s.Key.Destination));
        var seen = CallInterval.Read(inbound, (_, end) => end > failure.Intervals[0].End).Sum(interval => interval.Stats.Abandoned);
        var isLocal = edge.Datacenter.Length == 0 && facts.ProxiesOf(edge.Destination).Count > 0;
        var (where, fix) = edge.Inbound || seen > failure.Bad / 3
            ? (" They reach the app, which is overloaded or hangs.", $"Add instances of {edge.Destination}, or find out why it is slow.")
            : (isLocal ? $" The proxies of {edge.Destination} have not reported them." : "",
                $"Check the firewalls and the network on the way to {edge.Destination}, and that its proxies and its app respond.");
        return WithOverload(new Finding(severity, message + where, fix), failure, edge);
    }

    /// <summary>The load of a destination in another datacenter is not known here.</summary>
    private Finding WithOverload(Finding finding, SustainedFailure failure, EdgeKey edge) => edge is { Inbound: false, Datacenter: not "" }
        ? finding
        : Overloads.Explain(finding, edge.Destination, (failure.Intervals[0].Start, failure.Intervals[^1].End));

    /// <summary>
    /// Whether the last hour has a minute in which none of the edge's calls had to wait long. If not, a client that leaves after a long
    /// wait is taken to be ending a long poll.
    /// </summary>
    private static bool WasPrompt(List<TrafficSnapshot.Series> series)
    {
        const int MinCalls = 20;
        var (start, calls) = ((long?)null, 0L);
        foreach (var interval in CallInterval.Read(series, (_, _) => true))
        {
            var hasWaited = interval.Stats.CountOf(RequestOutcome.Unanswered) + interval.Stats.Abandoned > 0;
            start = hasWaited ? null : start ?? interval.Start;
            calls = hasWaited ? 0 : calls + interval.Calls;
            if (interval.End - start >= WindowMs && calls >= MinCalls)
                return true;
        }

        return false;
    }

    private string Count(SustainedFailure failure, EdgeKey edge)
    {
        var age = Finding.Round(TimeSpan.FromMilliseconds(_now - failure.Intervals.Min(interval => interval.Start)));
        return $"In the last {age}, {failure.Bad} of {failure.Calls} calls {Name(edge)}";
    }

    /// <summary>A very large mesh reports less often.</summary>
    private bool IsRecent(long start, long end) => end > _now - Math.Max(WindowMs, MinReports * (end - start));

    private bool IsCurrent(long start, long end) => end > _now - Math.Max(WindowMs / 2, 2 * (end - start));

    private bool HasRecentRecord(TrafficSnapshot.Series series)
    {
        for (var record = series.Read(); record.MoveNext();)
        {
            if (IsCurrent(record.Start, record.End))
                return true;
        }

        return false;
    }

    /// <param name="Edge">Without a subset and a protocol.</param>
    internal sealed record FailingCalls(EdgeKey Edge, Finding Finding);
}
