using Konsul.Mesh.Discovery.Diagnosis;
using Konsul.Mesh.Server.Features.Diagnostics.Explain;
using Konsul.Mesh.Server.Features.Diagnostics.Findings;
using Konsul.Mesh.Server.Features.Traffic;

namespace Konsul.Mesh.Server.Features.Diagnostics;

/// <summary>The check of real calls. It explains each edge that fails, and attaches the cause if that finds one.</summary>
internal sealed class CallChecks
{
    /// <summary>In a wide outage the first causes stand for the rest.</summary>
    private const int MaxExplained = 20;

    private static readonly CallQuery AnyRequest = new("", "", [], null);

    private readonly MeshFacts _facts;
    private readonly TrafficSnapshot _traffic;
    private readonly Func<string, string, bool> _includes;
    private readonly IEnumerable<Finding> _overloads;
    private readonly SlowCalls _slow;
    private readonly List<(CallFindings.FailingCalls Calls, CallExplainer? Explainer)> _failing;

    /// <param name="traffic">The last ten minutes.</param>
    /// <param name="includes">Selects the services to check. An edge belongs to both of its ends.</param>
    public CallChecks(MeshFacts facts, TrafficSnapshot traffic, Func<string, bool> includes)
    {
        (_facts, _traffic) = (facts, traffic);
        _includes = (source, destination) =>
            facts.Sees.Service(source) && facts.Sees.Service(destination) && (includes(source) || includes(destination));
        var findings = new CallFindings(facts, traffic);
        _overloads = findings.Overloads.All(includes);
        var byEnd = traffic.AllSeries
            .SelectMany(series => new[] { series.Key.Source, series.Key.Destination }.Distinct(), (series, end) => (end, series))
            .ToLookup(each => each.end, each => each.series);
        _slow = new SlowCalls(facts, service => byEnd[service]);
        var found = findings.Find(_includes).OrderByDescending(calls => calls.Finding.Status);
        _failing = [.. found.Select((calls, i) => (calls, i < MaxExplained ? ExplainerOf(calls) : null))];
    }

    /// <summary>Their endpoints in other datacenters must be in <see cref="MeshFacts.Remote"/> before <see cref="All"/>.</summary>
    public IEnumerable<UpstreamPath> Paths => _failing.Select(failing => failing.Explainer?.Path).OfType<UpstreamPath>();

    public IEnumerable<Finding> All() => _failing
        .Select(failing => WithCause(failing.Calls, failing.Explainer))
        .Concat(_overloads)
        .Concat(_slow.Dependencies(_traffic.AllSeries.Select(series => series.Key.Destination).Distinct(), _includes))
        .Concat(new StoppedCalls(_facts, _traffic).Find(_includes));

    private CallExplainer? ExplainerOf(CallFindings.FailingCalls calls) =>
        calls is { Finding.Status: Outcome.Error, Edge: { Inbound: false } edge }
            ? new(_facts, edge.Source, edge.Destination, AnyRequest)
            : null;

    private Finding WithCause(CallFindings.FailingCalls calls, CallExplainer? explainer)
    {
        var finding = calls.Finding.About($"{calls.Edge.Source} => {calls.Edge.Destination}");
        if (VersionBlame.Find(_facts, _traffic, calls.Edge.Source, [calls.Edge.Destination]) is { ExplainsAll: true } blame)
            return blame.Explain(finding);

        var cause = explainer?.Explain(_traffic)
            .Take(CallExplainer.StepsToEndpoints)
            .Where(step => step.Name != RouteStep.Name || step.Result.Status == Outcome.Error)
            .Select(step => step.Result)
            .Where(result => result.Status >= Outcome.Warning)
            .MaxBy(result => result.Status);
        if (cause is null)
            return _slow.WithCause(finding, calls.Edge.Source, [calls.Edge.Destination]);

        var isCertain = cause.Status == Outcome.Error;
        var label = isCertain ? "Cause" : "Possible cause";
        string[] details = [.. finding.Details, $"{label}: {cause.Message}", .. cause.Details];
        return finding with { Details = details, Fix = isCertain ? cause.Fix : finding.Fix };
    }
}
