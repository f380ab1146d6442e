using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Egress;
using Konsul.Mesh.Server.Features.Traffic;
using Konsul.Mesh.State.Catalog;

namespace Konsul.Mesh.Server.Features.Diagnostics.Findings;

/// <summary>A caller whose proxies are all cut off or frozen cannot report that its calls fail, but they no longer arrive.</summary>
internal sealed class StoppedCalls(MeshFacts facts, TrafficSnapshot traffic)
{
    private const long SilenceMs = 15_000;
    private const long MinuteMs = 60_000;

    /// <summary>In the caller's last minute. With fewer, a pause between two calls can be as long as the silence.</summary>
    private const int SteadyCalls = 30;

    /// <summary>Of that minute's calls. Streams and long polls from before go on ending during the silence.</summary>
    private const double LeftoverShare = 0.05;

    private readonly long _silentSince = traffic.Window.To.ToUnixTimeMilliseconds() - SilenceMs;

    /// <param name="include">Selects by source and destination.</param>
    public IEnumerable<Finding> Find(Func<string, string, bool> include)
    {
        foreach (var calls in traffic.AllSeries.Where(series => series.Key.Datacenter.Length == 0).GroupBy(series => series.Key.Source))
        {
            var source = calls.Key;
            if (source.Length == 0 || !facts.Sees.Service(source) || !IsSilent(source))
                continue;

            var lastReport = facts.LastReportOf(source)?.ToUnixTimeMilliseconds();
            var edges = calls.Where(series => !series.Key.Inbound)
                .GroupBy(series => series.Key.Destination)
                .Where(edge => !ExternalHost.IsAuthority(edge.Key) && !PeeredName.IsPeered(edge.Key) && include(source, edge.Key));
            foreach (var edge in edges)
            {
                var lastMinute = LastMinuteOf(edge, lastReport);
                var earlier = lastMinute.Sum(report => report.Calls);
                var identities = IdentitiesOf(edge.Key).ToList();
                var recent = RecentCalls(calls.Where(series => identities.Contains(series.Key.Destination)));
                if (lastMinute.Count == 0 || recent > earlier * LeftoverShare)
                    continue;

                // If the destination is silent too, the calls may still flow while the servers hear of neither end.
                var wasSteady = earlier >= SteadyCalls && lastMinute[^1].End > lastReport - SilenceMs;
                var isCertain = wasSteady && identities.SelectMany(facts.ProxiesOf).Any(IsReporting);
                var finding = new Finding(
                    isCertain ? Outcome.Error : Outcome.Warning,
                    $"The calls from {source} to {edge.Key} have stopped, and no proxy of {source} reports.",
                    "See whether those proxies run, and whether their hosts are cut off.");
                yield return finding.About($"{source} => {edge.Key}");
            }
        }
    }

    /// <summary>Empty if the calls had ended by themselves before their proxies fell silent.</summary>
    private static List<CallInterval> LastMinuteOf(IEnumerable<TrafficSnapshot.Series> edge, long? lastReport) =>
        CallInterval.Read(edge, (_, end) => lastReport is null || end > lastReport - MinuteMs);

    private IEnumerable<string> IdentitiesOf(string destination) => traffic.Aliases.IdentitiesOf(destination).Append(destination);

    private long RecentCalls(IEnumerable<TrafficSnapshot.Series> series) =>
        CallInterval.Read(series, (_, end) => end > _silentSince).Sum(report => report.Calls);

    private bool IsSilent(string service) => facts.ProxiesOf(service) is [_, ..] proxies && proxies.TrueForAll(IsSilent);

    /// <summary>The streams of a frozen proxy stay open for longer than its heartbeats count.</summary>
    private bool IsSilent(ServiceInstance proxy) =>
        facts.View.Catalog.StandingOf(proxy) == Standing.Silent || (facts.StreamOf(proxy) is null && facts.ReportOf(proxy) is null);

    private bool IsReporting(ServiceInstance proxy) => facts.ReportOf(proxy) is not null && !IsSilent(proxy);
}
