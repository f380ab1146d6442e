using Konsul.Mesh.Discovery.Diagnosis;
using Konsul.Mesh.Model.Egress;
using Konsul.Mesh.Server.Features.Diagnostics.Findings;
using Konsul.Mesh.Server.Features.Traffic;

namespace Konsul.Mesh.Server.Features.Diagnostics.Explain;

/// <summary>
/// Answers <c>konsulctl explain</c>: would a call from one service to another succeed, and if not, where would it fail? It sends nothing.
/// It follows the call through the state with the translators and evaluators that the proxies use, so that the two cannot disagree.
/// </summary>
/// <remarks>
/// The answer always has the same seven steps, in the order in which a call meets them:
/// <list type="number">
/// <item><see cref="SourceStep"/>: does the caller have a working proxy?</item>
/// <item><see cref="UpstreamStep"/>: does that proxy know the destination?</item>
/// <item><see cref="RouteStep"/>: which route takes the request?</item>
/// <item><see cref="EndpointsStep"/>: does the route lead to healthy instances?</item>
/// <item><see cref="IntentionStep"/>: do intentions, JWT requirements and external authorization allow the call?</item>
/// <item><see cref="LimitStep"/>: do rate limits or a concurrency limit reject it?</item>
/// <item><see cref="TrafficStep"/>: what happened to the real calls of the last minute?</item>
/// </list>
/// An error in one step does not end the explanation, because an operator wants to see every obstacle at once. If the upstream is missing,
/// the later steps say what would happen once it is added. The last five are skipped if there is no route to follow, or the token may not
/// see where it leads.
/// </remarks>
internal sealed class CallExplainer(MeshFacts facts, string source, string destination, CallQuery query)
{
    /// <summary>The steps that decide whether a call can arrive.</summary>
    public const int StepsToEndpoints = 4;

    private static readonly string[] StepsAfterRoute = [EndpointsStep.Name, IntentionStep.Name, LimitStep.Name, TrafficStep.Name];

    private readonly ResolvedCall _call = CallResolver.Resolve(facts, source, destination, query);

    /// <summary>The endpoints of this path in other datacenters must be in <see cref="MeshFacts.Remote"/> before the explanation.</summary>
    public UpstreamPath Path => _call.Path;

    /// <inheritdoc cref="ResolvedCall.Request"/>
    public SimulatedRequest? Request => _call.Request;

    /// <param name="traffic">The last minute's traffic.</param>
    public IEnumerable<(string Name, Finding Result)> Explain(TrafficSnapshot traffic)
    {
        yield return (SourceStep.Name, new SourceStep(facts, _call).Explain(traffic));
        yield return (UpstreamStep.Name, new UpstreamStep(facts, _call).Explain());

        if (WhyThereIsNoRoute() is { } reason)
        {
            yield return (RouteStep.Name, Finding.Skipped(reason));
            foreach (var step in StepsAfterRoute)
                yield return (step, Finding.Skipped(reason));
            yield break;
        }

        if (_call.Request?.OwnResponse is { } response)
        {
            yield return (RouteStep.Name, response);
            foreach (var step in StepsAfterRoute)
                yield return (step, RoutedCall.NotForwarded);
            yield break;
        }

        var routed = RoutedCall.Of(facts, _call);
        var observed = ObservedCalls.Of(traffic, _call, routed);
        yield return (RouteStep.Name, new RouteStep(facts, _call, routed).Explain());
        var endpoints = new EndpointsStep(facts, _call, routed).Explain();
        yield return (EndpointsStep.Name, endpoints);
        yield return (IntentionStep.Name, new IntentionStep(facts, _call, routed).Explain(observed));
        var calls = new CallFindings(facts, traffic);
        yield return (LimitStep.Name, new LimitStep(facts, _call, routed, calls.Overloads).Explain(observed));
        var sustained = calls.Find(observed.Includes).Select(failing => failing.Finding).MaxBy(f => f.Status);

        // That finding knows no cause, so its advice is only a guess.
        sustained = sustained is not null && endpoints.Status == Outcome.Error ? sustained with { Fix = endpoints.Fix } : sustained;
        yield return (TrafficStep.Name, new TrafficStep(_call, routed).Explain(observed, sustained));
    }

    /// <returns>Null if the mesh routes the call, and the token may see where to.</returns>
    private string? WhyThereIsNoRoute()
    {
        if (ExternalHost.IsAuthority(_call.Destination))
            return "The call matches no Destination.";
        if (!Path.Clusters.All(cluster => facts.Sees.Service(cluster.Service)))
            return "This token may not read every service that the routes lead to.";
        if (Path.Passthrough != Passthrough.None)
            return "The call does not use the mesh.";
        if (_call.Ingress is { Host: null })
            return "The gateway does not send the request to this service.";
        return null;
    }
}
