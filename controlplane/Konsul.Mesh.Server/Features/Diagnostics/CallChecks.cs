using Konsul.Mesh.Discovery.Diagnosis;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Egress;
using Konsul.Mesh.Server.Features.Diagnostics.Explain;
using Konsul.Mesh.Server.Features.Diagnostics.Findings;
using Konsul.Mesh.Server.Features.Traffic;

namespace Konsul.Mesh.Server.Features.Diagnostics;

/// <summary>The check of real calls. It explains each edge that fails, and attaches the cause if that finds one.</summary>
internal sealed class CallChecks
{
    /// <summary>In a wide outage the first causes stand for the rest.</summary>
    private const int MaxExplained = 20;

    private static readonly TimeSpan Silence = TimeSpan.FromSeconds(15);
    private static readonly CallQuery AnyRequest = new("", "", [], null);

    private readonly MeshFacts _facts;
    private readonly TrafficSnapshot _traffic;
    private readonly Func<string, string, bool> _includes;
    private readonly List<(CallFindings.FailingCalls Calls, CallExplainer? Explainer)> _failing;

    /// <param name="traffic">The last ten minutes.</param>
    /// <param name="includes">Selects the services to check. An edge belongs to both of its ends.</param>
    public CallChecks(MeshFacts facts, TrafficSnapshot traffic, Func<string, bool> includes)
    {
        (_facts, _traffic) = (facts, traffic);
        _includes = (source, destination) =>
            facts.Sees.Service(source) && facts.Sees.Service(destination) && (includes(source) || includes(destination));
        var found = new CallFindings(facts, traffic).Find(_includes).OrderByDescending(calls => calls.Finding.Status);
        _failing = [.. found.Select((calls, i) => (calls, i < MaxExplained ? ExplainerOf(calls) : null))];
    }

    /// <summary>Their endpoints in other datacenters must be in <see cref="MeshFacts.Remote"/> before <see cref="All"/>.</summary>
    public IEnumerable<UpstreamPath> Paths => _failing.Select(failing => failing.Explainer?.Path).OfType<UpstreamPath>();

    public IEnumerable<Finding> All() => _failing.Select(failing => WithCause(failing.Calls, failing.Explainer)).Concat(Stopped());

    private CallExplainer? ExplainerOf(CallFindings.FailingCalls calls) =>
        calls is { Finding.Status: Outcome.Error, Edge: { Inbound: false } edge }
            ? new(_facts, edge.Source, edge.Destination, AnyRequest)
            : null;

    private Finding WithCause(CallFindings.FailingCalls calls, CallExplainer? explainer)
    {
        var finding = calls.Finding.About($"{calls.Edge.Source} => {calls.Edge.Destination}");
        var cause = explainer?.Explain(_traffic)
            .Take(CallExplainer.StepsToEndpoints)
            .Where(step => step.Name != RouteStep.Name || step.Result.Status == Outcome.Error)
            .Select(step => step.Result)
            .Where(result => result.Status >= Outcome.Warning)
            .MaxBy(result => result.Status);
        if (cause is null)
            return finding;

        var isCertain = cause.Status == Outcome.Error;
        var label = isCertain ? "Cause" : "Possible cause";
        return finding with { Details = [$"{label}: {cause.Message}", .. cause.Details], Fix = isCertain ? cause.Fix : finding.Fix };
    }

    /// <summary>A caller whose proxies are all cut off or frozen cannot report that its calls fail, but they no longer arrive.</summary>
    private IEnumerable<Finding> Stopped()
    {
        var since = (_traffic.Window.To - Silence).ToUnixTimeMilliseconds();
        foreach (var calls in _traffic.AllSeries.Where(series => series.Key.Datacenter.Length == 0).GroupBy(series => series.Key.Source))
        {
            if (calls.Key.Length == 0 || !_facts.Sees.Service(calls.Key) || !IsSilent(calls.Key))
                continue;

            var arriving = calls.Where(series => CallInterval.Read([series], (_, end) => end > since).Count > 0)
                .Select(series => series.Key.Destination).ToList();
            var stopped = calls.Where(series => !series.Key.Inbound).Select(series => series.Key.Destination).Distinct()
                .Where(to => !ExternalHost.IsAuthority(to) && !PeeredName.IsPeered(to) && _includes(calls.Key, to))
                .Where(to => !_traffic.Aliases.IdentitiesOf(to).Append(to).Any(arriving.Contains));
            foreach (var destination in stopped)
            {
                yield return Finding.Warning(
                    $"The calls from {calls.Key} to {destination} have stopped, and no proxy of {calls.Key} reports.",
                    "See whether those proxies run, and whether their hosts are cut off.").About($"{calls.Key} => {destination}");
            }
        }
    }

    private bool IsSilent(string service) => _facts.ProxiesOf(service) is [_, ..] proxies
        && proxies.TrueForAll(proxy => _facts.StreamOf(proxy) is null && _facts.ReportOf(proxy) is null);
}
