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

    private readonly long _silentSince = traffic.Window.To.ToUnixTimeMilliseconds() - SilenceMs;

    /// <param name="include">Selects by source and destination.</param>
    public IEnumerable<Finding> Find(Func<string, string, bool> include)
    {
        foreach (var calls in traffic.AllSeries.Where(series => series.Key.Datacenter.Length == 0).GroupBy(series => series.Key.Source))
        {
            var source = calls.Key;
            if (source.Length == 0 || !facts.Sees.Service(source) || !IsSilent(source))
                continue;

            var arriving = calls.Where(HasRecentCalls).Select(series => series.Key.Destination).ToList();
            var stopped = calls.Where(series => !series.Key.Inbound)
                .GroupBy(series => series.Key.Destination)
                .Where(edge => !ExternalHost.IsAuthority(edge.Key) && !PeeredName.IsPeered(edge.Key) && include(source, edge.Key))
                .Where(edge => !IdentitiesOf(edge.Key).Any(arriving.Contains));
            foreach (var edge in stopped)
            {
                // If the destination is silent too, the calls may still flow while the servers hear of neither end.
                var isCertain = WasSteady(edge) && IdentitiesOf(edge.Key).SelectMany(facts.ProxiesOf).Any(IsReporting);
                var finding = new Finding(
                    isCertain ? Outcome.Error : Outcome.Warning,
                    $"The calls from {source} to {edge.Key} have stopped, and no proxy of {source} reports.",
                    "See whether those proxies run, and whether their hosts are cut off.");
                yield return finding.About($"{source} => {edge.Key}");
            }
        }
    }

    private static bool WasSteady(IEnumerable<TrafficSnapshot.Series> edge) =>
        CallInterval.Read(edge, (_, _) => true) is [.., var last] reports
        && reports.Where(report => report.End > last.End - MinuteMs).Sum(report => report.Calls) >= SteadyCalls;

    private IEnumerable<string> IdentitiesOf(string destination) => traffic.Aliases.IdentitiesOf(destination).Append(destination);

    private bool HasRecentCalls(TrafficSnapshot.Series series) => CallInterval.Read([series], (_, end) => end > _silentSince).Count > 0;

    private bool IsSilent(string service) => facts.ProxiesOf(service) is [_, ..] proxies && proxies.TrueForAll(IsSilent);

    /// <summary>The streams of a frozen proxy stay open for longer than its heartbeats count.</summary>
    private bool IsSilent(ServiceInstance proxy) =>
        facts.View.Catalog.IsSilent(proxy) || (facts.StreamOf(proxy) is null && facts.ReportOf(proxy) is null);

    private bool IsReporting(ServiceInstance proxy) => facts.ReportOf(proxy) is not null && !IsSilent(proxy);
}
