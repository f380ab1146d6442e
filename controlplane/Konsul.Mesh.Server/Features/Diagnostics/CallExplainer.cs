using Konsul.Mesh.Discovery.Diagnosis;
using Konsul.Mesh.Model.Authorization;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Server.Features.Traffic;
using Konsul.Mesh.State.Queries;

namespace Konsul.Mesh.Server.Features.Diagnostics;

/// <summary>Simulates a call through the steps that its proxies would take.</summary>
internal sealed class CallExplainer
{
    private readonly MeshFacts _facts;
    private readonly ProxyFindings _proxies;
    private readonly PathFindings _paths;
    private readonly string _source;
    private readonly string _destination;
    private readonly List<ServiceInstance> _callers;
    private readonly List<(ServiceInstance Proxy, UpstreamPath Path)> _declared;

    public CallExplainer(MeshFacts facts, string source, string destination)
    {
        (_facts, _proxies, _paths, _destination) = (facts, new ProxyFindings(facts), new PathFindings(facts), destination);

        // Pods call under their service account's name, whichever Service selects them.
        _source = facts.Aliases.Resolve(source, facts.Sees);
        _callers = facts.ProxiesOf(_source);
        if (_callers.Exists(facts.IsProxy))
            _callers = _callers.FindAll(facts.IsProxy);
        _declared =
        [
            .. from proxy in _callers
               let path = facts.Resolver.Declared(proxy).OrderBy(p => p.Datacenter != facts.Datacenter)
                   .FirstOrDefault(p => p.Service == destination) ?? facts.Resolver.Implied(proxy, destination)
               where path is not null
               select (proxy, path),
        ];
        Path = _declared.Count > 0 ? _declared[0].Path : facts.Resolver.Default(destination);
    }

    public UpstreamPath Path { get; }

    /// <param name="method">Empty if not given.</param>
    /// <param name="target">The path and query; empty if not given.</param>
    /// <param name="traffic">The last minute's traffic.</param>
    public IEnumerable<(string Name, Finding Result)> Explain(string method, string target, TrafficSnapshot traffic)
    {
        yield return ("source", Source());
        yield return ("upstream", Upstream());
        var request = new ChainHttpRequest(method.Length > 0 ? method : "GET", target.Length > 0 ? target : "/", []);
        var rule = Path.Rules.FirstOrDefault(r => new RouteMatcher(r.Match).Matches(request), Path.Rules[^1]);
        var isHidden = !Path.Clusters.All(c => _facts.Sees.Service(c.Service));
        var stop = isHidden ? "This token may not read every service that the routes lead to."
            : Path.Passthrough != Passthrough.None ? "The call does not use the mesh."
            : null;
        yield return ("route", stop is null ? Route(rule, request, isGiven: method.Length + target.Length > 0) : Finding.Skipped(stop));
        stop ??= rule.Shares.IsEmpty ? "The route does not forward the request." : null;
        if (stop is not null)
        {
            foreach (var step in (string[])["endpoints", "intention", "limit", "traffic"])
                yield return (step, Finding.Skipped(stop));
            yield break;
        }

        var shares = rule.Shares.Where(s => s.Parts > 0).ToList();
        var targets = shares.ConvertAll(s => _paths.Serving(Path, s.Cluster) ?? Path.WithFailover(s.Cluster)[0]);
        var services = targets.Select(t => t.Service).Distinct().ToList();
        var matched = rule.Match?.PathExact is { Length: > 0 } exact ? exact : rule.Match?.PathPrefix ?? "";
        var forwarded = rule.PrefixRewrite.Length > 0
            ? request with { Target = RequestPath.Rewrite(request.Path, matched, rule.PrefixRewrite) }
            : request;
        var known = Path.Protocol == ServiceProtocol.Tcp ? null : new PartialRequest(method, forwarded.Path, IsPrefix: target.Length == 0);
        var seen = TrafficStats.Sum(traffic.Edges((from, to) => from == _source && (to == _destination || services.Contains(to))));
        yield return ("endpoints", Finding.Merge(shares.Select(Endpoints).Concat(services.SelectMany(Receivers))));
        yield return ("intention", Finding.Merge(targets.SelectMany(t => _facts.Resolver.Decide(_source, t))
            .Select(d => Decide(d, known))));
        yield return ("limit", Finding.Merge(services.SelectMany(_facts.Aliases.IdentitiesOf).Distinct()
            .Select(identity => _facts.Sees.Service(identity)
                ? new LimitFindings(_facts, identity).Of(known is null ? null : forwarded, seen)
                : Finding.Skipped("This token may not read the destination's identity."))));
        yield return ("traffic", Traffic(seen));
    }

    private Finding Source()
    {
        if (_callers.Count > 0)
        {
            var summary = Finding.Ok(
                $"{_source} has {_callers.Count} {(_callers.Count == 1 ? "proxy" : "proxies")}, connected and in sync.");
            var problems = _proxies.Disconnected(_callers).Concat(_proxies.OutOfSync(_callers));
            return Finding.Merge(problems.Concat(_proxies.Expiring(_callers, TimeSpan.Zero)).DefaultIfEmpty(summary));
        }

        if (_facts.View.Catalog.ConnectInstances(_source).Any())
            return Finding.Ok($"{_source} is Connect-native, so it opens its own connections.");
        var problem = _facts.View.Catalog.HasService(_source) ? $"{_source} has no sidecar." : _facts.NotRegistered(_source);
        return _proxies.Misdirected() is { } wrongPort
            ? wrongPort with { Message = $"{problem} {wrongPort.Message}" }
            : Finding.Error(
                problem,
                $"Run `konsul-proxy sidecar --sidecar-for ID` beside {_source}, or inject its pods. If it runs, read its log.");
    }

    private Finding Upstream()
    {
        if (_callers.Count == 0)
            return Finding.Skipped("The source has no proxy. The other steps assume an upstream with default settings.");
        var add = _callers[0].Kind == ServiceKind.ConnectProxy
            ? $"Start its sidecar with `--upstream {_destination}:PORT`, or add the upstream to its registration."
            : $"Add {_destination} to a listener in the ingress-gateway entry of {_source}.";
        if (_declared.Count == 0)
        {
            var others = _callers.SelectMany(_facts.Resolver.Declared)
                .Select(p => p.Service).Where(_facts.Sees.Service).Distinct().ToList();
            var typo = others.Find(s => !KnownServices.Contains(_facts.View, s) && _facts.Suggest(s) == _destination);
            var has = typo is not null ? $" Its upstream {typo} is not registered and looks misspelled."
                : others.Count > 0 ? $" It has {Finding.List(others)}."
                : "";
            return Finding.Error($"{_source} has no upstream {_destination}.{has}", add);
        }

        if (Path.Datacenter == _facts.Datacenter && Path.Clusters.Length == 1 && !KnownServices.Contains(_facts.View, _destination))
            return Finding.Error($"The upstream {_facts.NotRegistered(_destination)}", "Correct the name, or start the service.");
        if (Path.Passthrough == Passthrough.ExcludedPort)
        {
            return Finding.Warning(
                $"The pods of {_destination} exclude its port, so the transparent proxy passes calls through without mTLS or intentions.",
                "To secure them, remove the port from konsul.io/exclude-inbound-ports.");
        }

        if (Path.Passthrough == Passthrough.Permissive)
        {
            return Finding.Warning(
                $"The proxy of {_source} does not know {_destination}, so calls pass as plaintext, which its permissive pods accept.",
                "Allow the call with an intention before making them strict.");
        }

        if (Path.Passthrough == Passthrough.NoSidecar)
        {
            return Finding.Warning(
                $"{_destination} has no sidecar, so the transparent proxy passes calls through without mTLS, routes or intentions.",
                $"Inject the pods of {_destination}, or run `konsul-proxy sidecar --sidecar-for ID` beside it.");
        }

        var lacking = _callers.Except(_declared.Select(d => d.Proxy)).ToList();
        var protocol = Path.Protocol == ServiceProtocol.Auto ? "detected" : Path.Protocol.ToString().ToLowerInvariant();
        return lacking.Count > 0
            ? Finding.Warning($"{_facts.Names(lacking)} lacks the upstream {_destination}, which other proxies of {_source} have.", add)
            : Finding.Ok($"{Path.Listener} leads to {_paths.Name(Path.Clusters[0])}; the protocol is {protocol}.");
    }

    private Finding Route(RouteRule rule, ChainHttpRequest request, bool isGiven)
    {
        var index = Path.Rules.IndexOf(rule);
        var name = index == Path.Rules.Length - 1 ? "The default route" : $"Routes[{index}]";
        var edit = $"Edit the service-router entry of {_destination}.";
        var shares = rule.Shares.Where(s => s.Parts > 0).Select(s =>
            (s.Parts == RouteShare.Whole ? "" : PathFindings.Percent(s) + " ") + $"to {_paths.Name(Path.WithFailover(s.Cluster)[0])}");
        var result = rule switch
        {
            { Fault: { AbortPercent: > 0 } fault } => new Finding(
                fault.AbortPercent >= 100 ? Outcome.Error : Outcome.Warning,
                $"{name} injects a fault: {fault.AbortPercent}% of requests get {fault.AbortStatus}.", edit),
            { Response: { StatusCode: >= 400 } response } => Finding.Error($"{name} responds with {response.StatusCode} itself.", edit),
            { Response: { } response } => Finding.Ok($"{name} responds with {response.StatusCode} itself."),
            { Redirect: not null } => Finding.Ok($"{name} responds with a redirect."),
            _ when isGiven && !ConfigEntrySets.IsHttpLike(_facts.View.Config.ProtocolOf(_destination)) => Finding.Warning(
                $"No config entry gives {_destination} an HTTP protocol, so no route or intention can match on the method or path.",
                $"Write a service-defaults entry named {_destination} with Protocol = \"http\"."),
            _ => Finding.Ok($"{name} forwards {string.Join(", ", shares)}."),
        };
        return Path.Rules.Take(index).Any(r => r.Match is { Header.IsEmpty: false })
            ? result with { Details = [$"Assumes {request.Method} {request.Target} without headers; see `konsulctl route explain -H`."] }
            : result;
    }

    private Finding Endpoints(RouteShare share)
    {
        if (Path.IsByAddress)
            return Finding.Ok($"No Service port of this name selects the pods of {_destination}. Calls to their addresses use mTLS.");
        var result = _paths.Endpoints(Path, share.Cluster, _declared.Select(d => d.Proxy));
        return result.Status == Outcome.Error && share.Parts < RouteShare.Whole
            ? result with { Message = $"{PathFindings.Percent(share)} of the calls fail. {result.Message}" }
            : result;
    }

    /// <summary>Problems of the destination's proxies that its health checks may not show.</summary>
    private IEnumerable<Finding> Receivers(string service)
    {
        var proxies = Path.Datacenter == _facts.Datacenter ? _facts.ProxiesOf(service) : [];
        var isDown = proxies.TrueForAll(p => _facts.ReportOf(p) is { Status.AppError.Length: > 0 });
        return _proxies.UnreachableApp(proxies).Select(f => isDown ? f with { Status = Outcome.Error } : f)
            .Concat(_proxies.Expiring(proxies, TimeSpan.Zero)).Concat(_proxies.RejectingNamespaceOf(_source, proxies));
    }

    /// <param name="decided">By the proxies of one identity.</param>
    /// <param name="request">Null for a TCP connection.</param>
    private Finding Decide((string Destination, IntentionDecision Decision) decided, PartialRequest? request)
    {
        var (destination, decision) = decided;
        if (!_facts.Sees.IntentionsOf(destination))
            return Finding.Skipped("This token may not read the intentions of the destination's identity.");
        if (decision is { IntentionId: "", Permissions: null })
        {
            return decision.Allowed
                ? Finding.Ok($"No intention matches {_source} => {destination}, and the default is allow.")
                : _paths.DeniedByDefault(_source, destination);
        }

        var intention = _facts.View.Intentions.ById(decision.IntentionId);
        var name = intention is null ? "The JWT requirement" : $"The intention {intention.SourceName} => {intention.DestinationName}";
        var edit = $"Edit the {ServiceIntentions.KindWord} entry of {intention?.DestinationName ?? destination}.";
        var prediction = CallPrediction.Of(decision, request);
        return prediction.Verdict switch
        {
            true => Finding.Ok($"{name} allows it."),
            null => Finding.Warning($"{name} allows it depending on: {string.Join(", ", prediction.Unknowns)}."),
            _ when decision.Permissions is null =>
                Finding.Error($"{name} denies it.", $"Run `konsulctl intention create --allow {_source} {destination}`."),
            _ when request is null => Finding.Error($"{name} has L7 permissions, which deny TCP.", "Give the upstream an HTTP protocol."),
            _ => Finding.Error($"{name} has no permission that allows {$"{request.Method} {request.Path}".Trim()}.", edit),
        };
    }

    private Finding Traffic(TrafficStats seen)
    {
        var (total, flags) = (seen.Requests + seen.Connections, Finding.List(seen.Flags.Keys));
        if (total == 0)
            return Finding.Skipped("No call ended in the last minute.");
        var summary = $"In the last minute {seen.Errors} of {total} calls failed and {seen.Denied} were denied.";
        return seen.SuccessRate is null or >= 0.99 ? Finding.Ok(summary) : Finding.Warning(
            flags.Length > 0 ? $"{summary} Response flags: {flags}." : $"{summary} The errors came from the app, not from a proxy.",
            $"Run `konsulctl tap {_source} --to {_destination}` to see the requests.");
    }
}
