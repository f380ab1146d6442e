using Konsul.Mesh.Discovery.Diagnosis;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Server.Features.Diagnostics.Findings;

namespace Konsul.Mesh.Server.Features.Diagnostics.Explain;

/// <summary>Step 3: what the matching route does with the request, and whether the source's proxies can carry that out.</summary>
internal sealed class RouteStep(MeshFacts facts, ResolvedCall call, RoutedCall routed)
{
    public const string Name = "route";

    /// <summary>The servers know only the listeners that serve.</summary>
    private const string ClosedListeners = "`konsulctl check` names the listeners that are closed, for example for lack of a Secret.";

    private readonly UpstreamPath _path = call.Path;
    private readonly RouteRule _rule = routed.Rule;
    private readonly int _ruleIndex = call.Path.Rules.IndexOf(routed.Rule);

    public Finding Explain()
    {
        var action = ActionOfRoute();
        if (routed.Request is { } request && MayMatchAnotherRoute(request))
        {
            var assumption = $"Assumes {request.Http.Method} {request.Http.Target} without headers; other routes may match.";
            action = action with { Details = [assumption] };
        }

        var policy = _rule.Edge ?? call.Ingress?.Host?.Edge;
        var requirements = Requirements(policy);
        action = action with { Details = [.. action.Details, .. AssumedPath(), .. requirements, .. Rewrite()] };

        // A route's rewrite may produce a path that the destination's proxy refuses.
        var refusals = routed.Hops.Select(hop => hop.Request?.OwnResponse).OfType<Finding>();
        var ignoredByGrpc = call.IsProxyless ? new ProxylessFindings(facts).Route(call.Source, _path, _rule) : [];
        return Finding.Merge([action, .. refusals, .. ignoredByGrpc, .. ProblemsOfAuthorizer()]);
    }

    private IEnumerable<Finding> ProblemsOfAuthorizer()
    {
        var findings = new ExternalCheckFindings(facts);
        if (_rule.Edge?.Authorizer is { } ofRule)
            return findings.OfAttachedRule(call.ProxiesWithUpstream[0], ofRule);
        return call.Ingress?.Host?.Edge?.Authorizer is { } ofHost ? findings.OfRoutes(call.Source, [ofHost]) : [];
    }

    /// <summary>Without a path, a Gateway's first rule for the destination is explained, and others may have other policies.</summary>
    private IEnumerable<string> AssumedPath()
    {
        var isChosen = _path.AttachedRoute is { Length: > 0 } && !call.Query.IsExact && call.Query.Target.Length == 0;
        var path = _rule.Match is { } match ? match.PathExact + match.PathPrefix + match.PathRegex : "";
        if (isChosen && path is not ("" or "/"))
            yield return $"Assumes the rule for {DisplayText.Of(path, most: 200)}; other paths may match other rules.";
    }

    private IEnumerable<string> Rewrite()
    {
        if (_rule.RegexRewrite is { } regex)
            yield return $"A path that matches {DisplayText.Of(regex.Pattern)} becomes {DisplayText.Of(regex.Substitution)}.";
    }

    /// <summary>What the outcome depends on that a query cannot say.</summary>
    private static IEnumerable<string> Requirements(EdgePolicy? edge)
    {
        if (edge is { AllowedSources.IsEmpty: false })
            yield return $"Only clients in {DisplayText.Of(string.Join(", ", edge.AllowedSources), most: 200)} are admitted.";
        if (edge is { MaxRequestBytes: > 0 and var limit })
            yield return $"A request body above {limit} bytes gets 413.";
        if (edge?.BasicAuth is not null)
            yield return "A request without a valid user name and password gets 401.";
        if (edge?.Authorizer is { } authorizer)
            yield return $"Each request must be allowed by {authorizer.Service}.";
    }

    /// <summary>A proxy tries these in order: a preflight, a refused path, an abort, its own response, a delay, and forwarding.</summary>
    private Finding ActionOfRoute()
    {
        var (route, fix) = NameAndFix();
        if (routed.IsPreflight)
            return Finding.Ok($"{route} responds to the CORS preflight request itself.");

        if (routed.IsPathRefused)
        {
            return Finding.Error(
                "The proxy responds with 400: the app could read the path as one that the routes exclude.",
                "Write the path without //, %2F and parameters, or give all of its readings the same route.");
        }

        // Proxyless clients inject no faults.
        var fault = call.IsProxyless ? null : _rule.Fault;
        if (fault is { AbortPercent: > 0 })
        {
            var severity = fault.AbortPercent >= 100 ? Outcome.Error : Outcome.Warning;
            return new Finding(severity, $"{route} injects a fault: {fault.AbortPercent}% of requests get {fault.AbortStatus}.", fix);
        }

        if (_rule.Response is { } response)
        {
            var responds = $"{route} responds with {response.StatusCode} itself.";
            return response.StatusCode >= 400 ? Finding.Error(responds, fix) : Finding.Ok(responds);
        }

        if (_rule.Redirect is not null && _path.AttachedRoute is not null)
        {
            var redirects = $"{route} responds with a redirect, so the request does not reach {call.Destination}.";
            return Finding.Warning(redirects, $"If another listener should take it, put its port in the Host header. {ClosedListeners}");
        }

        if (_rule.Redirect is not null)
            return Finding.Ok($"{route} responds with a redirect.");

        if (fault is { DelayPercent: > 0, Delay.Ticks: > 0 })
        {
            var delay = DurationText.Format(fault.Delay);
            return Finding.Warning($"{route} injects a fault: {fault.DelayPercent}% of requests wait {delay}.", fix);
        }

        return Forwarding(route);
    }

    private Finding Forwarding(string route)
    {
        var destination = call.Destination;
        var targets = string.Join(", ", routed.Hops.Select(hop => Describe(hop.Share)));
        if (call.Ingress is { IsForAnotherBackend: true })
            return Finding.Warning($"{route} forwards {targets}, not to {destination}.", "Correct the host or the path.");

        var describesRequest = call.Query.IsExact || call.Query.Method.Length > 0 || call.Query.Target.Length > 0;
        if (describesRequest && !HasHttpRules())
        {
            return Finding.Warning(
                $"No config entry gives {destination} an HTTP protocol, so no route or intention can match on the method or path.",
                $"Write a service-defaults entry named {destination} with Protocol = \"http\".");
        }

        return Finding.Ok($"{route} forwards {targets}.");
    }

    /// <summary>A peer's service may have them there.</summary>
    private bool HasHttpRules() => _path.Table is not null
        || PeeredName.IsPeered(call.Destination)
        || ConfigEntrySets.IsHttpLike(facts.View.Config.ProtocolOf(call.Destination));

    /// <summary>How the user knows the route, and where to change it.</summary>
    private (string Name, string Fix) NameAndFix()
    {
        if (_path.AttachedRoute is "")
            return ("No route matches, so the gateway", $"Correct the request, or the route's hostnames and matches. {ClosedListeners}");
        if (_path.AttachedRoute is { } entry)
            return (facts.ResourceOf(entry), "Read the conditions in the route's status.");

        var isDefault = _ruleIndex == _path.Rules.Length - 1;
        return (isDefault ? "The default route" : $"Routes[{_ruleIndex}]", $"Edit the routes of {call.Destination}.");
    }

    /// <summary>For example "10% to api subset v2". It names the share's own cluster; the next step tells of a failover.</summary>
    private string Describe(RouteShare share)
    {
        var cluster = new PathFindings(facts).Name(_path.WithFailover(share.Cluster)[0]);
        return share.Parts == RouteShare.Whole ? $"to {cluster}" : $"{PathFindings.Percent(share)} to {cluster}";
    }

    /// <summary>Whether the choice of the route depends on something that the user has not said about the request.</summary>
    private bool MayMatchAnotherRoute(SimulatedRequest request)
    {
        if (call.Query.IsExact)
            return false;
        var dependsOnHeaders = _rule.Match is { Header.IsEmpty: false };
        var earlierRules = _path.Rules.Take(_ruleIndex);
        return dependsOnHeaders || earlierRules.Any(rule => rule.Match is { } match && request.MayMatch(match));
    }
}
