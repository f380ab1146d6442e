using Konsul.Mesh.Discovery.Diagnosis;
using Konsul.Mesh.Discovery.Translation;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.Egress;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Server.Features.Traffic;
using Konsul.Mesh.State.Queries;

namespace Konsul.Mesh.Server.Features.Diagnostics;

/// <summary>Simulates a call through the steps that its proxies would take.</summary>
internal sealed class CallExplainer
{
    private static readonly Finding NotForwarded = Finding.Skipped("The route does not forward the request.");

    private readonly MeshFacts _facts;
    private readonly ProxyFindings _proxies;
    private readonly PathFindings _paths;
    private readonly string _source;
    private readonly string _destination;
    private readonly List<ServiceInstance> _callers;
    private readonly List<(ServiceInstance Proxy, UpstreamPath Path)> _declared;
    private readonly CallQuery _query;
    private readonly IngressMatch? _ingress;

    /// <summary>Set if the destination was given as HOST:PORT.</summary>
    private readonly (string Host, int Port)? _external;

    public CallExplainer(MeshFacts facts, string source, string destination, CallQuery query)
    {
        _query = query;
        (_facts, _proxies, _paths, _destination) = (facts, new ProxyFindings(facts), new PathFindings(facts), destination);

        // Pods call under their service account's name, whichever Service selects them.
        _source = facts.Aliases.Resolve(source, facts.Sees);
        _callers = facts.ProxiesOf(_source);
        if (_callers.Exists(facts.IsProxy))
            _callers = _callers.FindAll(facts.IsProxy);
        _external = ExternalHost.Parse(destination);
        if (_external is var (host, port) && _callers.Exists(facts.Resolver.IsTransparent)
            && DestinationRoute.Find(facts.Resolver.DestinationsOf(_source), host, port) is { } route && facts.Sees.Service(route.Service))
        {
            _destination = destination = route.Service;
        }

        _declared =
        [
            .. from proxy in _callers
               let path = facts.Resolver.Declared(proxy)
                   .OrderBy(p => (p.Datacenter != facts.Datacenter, p.Protocol == ServiceProtocol.Tcp))
                   .FirstOrDefault(p => p.Service == destination && _external is null) ?? facts.Resolver.Implied(proxy, destination)
               where path is not null
               select (proxy, path),
        ];
        Path = _declared.Select(d => d.Path).FirstOrDefault()
            ?? (PeeredName.IsPeered(source) ? facts.Resolver.Exported(destination) : facts.Resolver.Default(destination));
        if (Path.Clusters[0].Backend is not null)
        {
            (Path, _ingress) = IngressMatch.OfRoutes(facts.Resolver, _declared[0].Proxy, Path, query);
        }
        else if (_declared is [({ Kind: ServiceKind.IngressGateway } gateway, _), ..])
        {
            var listeners = facts.Resolver.Listeners(gateway);
            (Path, _ingress) = facts.Resolver.Declared(gateway).Where(p => p.Service == destination).Append(Path)
                .Select(p => (Path: p, Match: IngressMatch.Of(listeners, p, query.Host)))
                .MaxBy(p => (p.Match?.Host is not null, query.Host?.EndsWith($":{p.Path.IngressPort}", StringComparison.Ordinal),
                    p.Path.Protocol != ServiceProtocol.Tcp));
        }
    }

    public UpstreamPath Path { get; }

    private bool IsProxyless => _callers.Exists(caller => caller.IsProxyless());

    /// <param name="traffic">The last minute's traffic.</param>
    public IEnumerable<(string Name, Finding Result)> Explain(TrafficSnapshot traffic)
    {
        var (peerings, peer) = (new PeeringFindings(_facts), PeeredName.PeerOf(_source));
        yield return ("source", peer.Length > 0 ? peerings.State(peer) : Source(traffic));
        yield return ("upstream", peer.Length > 0 ? peerings.Export(peer, _destination) : Upstream());

        var received = Path.Protocol == ServiceProtocol.Tcp ? null : Receive();
        var isHidden = !Path.Clusters.All(c => _facts.Sees.Service(c.Service));
        var stop = ExternalHost.IsAuthority(_destination) ? "The call matches no Destination."
            : isHidden ? "This token may not read every service that the routes lead to."
            : Path.Passthrough != Passthrough.None ? "The call does not use the mesh."
            : _ingress is { Host: null } ? "The gateway does not send the request to this service."
            : null;
        if (stop is not null || received?.Refusal is not null)
        {
            yield return ("route", stop is null ? received!.Refusal! : Finding.Skipped(stop));
            foreach (var step in (string[])["endpoints", "intention", "limit", "traffic"])
                yield return (step, stop is null ? NotForwarded : Finding.Skipped(stop));
            yield break;
        }

        var request = _ingress?.Host is { } host ? received?.Admit(host) : received;
        var rule = Path.Rules.FirstOrDefault(Matches, Path.Rules[^1]);
        List<Hop> hops =
        [
            .. from share in rule.Shares
               where share.Parts > 0
               let target = _paths.Serving(Path, share.Cluster) ?? Path.WithFailover(share.Cluster)[0]
               select new Hop(share, target, Arriving(target, request?.Forward(rule, share))),
        ];
        var refusals = hops.Select(h => h.Request?.Refusal).OfType<Finding>()
            .Concat(IsProxyless ? new ProxylessFindings(_facts).Route(_source, Path, rule) : []);
        yield return ("route", Finding.Merge(refusals.Concat(_proxies.Ignoring(rule, _callers)).Prepend(Route(rule, request))));
        yield return ("endpoints", Merge(hops.Select(h => Endpoints(h.Share)).Concat(hops.SelectMany(h => Receivers(h.Target)))));

        var services = hops.Select(h => h.Target.PeeredService).Append(_destination).ToHashSet();
        var seen = Seen(Reporter.Both);
        var arriving = hops.FindAll(h => h.Request?.Refusal is null && h.Target.Peer.Length == 0);
        var atPeers = hops.Where(h => h.Target.Peer.Length > 0)
            .Select(h => Finding.Skipped($"{h.Target.Peer} decides: explain the call there, from {_source}@PEER to {h.Target.Service}."));
        yield return ("intention", Merge(Access(received, arriving, seen).Concat(atPeers)));
        yield return ("limit",
            Merge(Limits(received, arriving, seen, _ingress is null ? seen : Seen(Reporter.Destination)).Concat(atPeers)));
        yield return ("traffic", hops.Count > 0 ? new TrafficFindings(_source, _destination, IsProxyless).Of(seen, Path) : NotForwarded);

        bool Matches(RouteRule candidate) => request is not null
            && (IsProxyless ? ProxylessRoutes.MatchOf(candidate) : candidate.Match ?? new()) is { } match
            && new RouteMatcher(match).Matches(request.Http);

        TrafficStats Seen(Reporter end) =>
            TrafficStats.Sum(traffic.Edges((from, to) => from == _source && services.Contains(to), (_, _) => end));
    }

    private static Finding Merge(IEnumerable<Finding> findings) => Finding.Merge(findings.DefaultIfEmpty(NotForwarded));

    /// <summary>The request as the source's proxy accepts it.</summary>
    private SimulatedRequest Receive()
    {
        var host = _ingress?.Authority ?? _external?.Host ?? (Path.Listener.Contains(':') ? Path.Listener : _destination);
        var request = SimulatedRequest.Of(_query, host).Normalize(_facts.Resolver.Normalizer, _source);
        return _ingress is null ? request : request.Over(_ingress.Listener.Tls is null ? "http" : "https");
    }

    /// <summary>The destination's protocol decides whether its proxy sees a request or a TCP connection, which is null.</summary>
    private SimulatedRequest? Arriving(ClusterTarget target, SimulatedRequest? forwarded) => (_facts.Resolver.InboundProtocol(target) switch
    {
        ServiceProtocol.Tcp => null,
        ServiceProtocol.Auto => forwarded,
        _ => forwarded ?? SimulatedRequest.Of(_query, _destination),
    })?.Normalize(_facts.Resolver.Normalizer, target.Service);

    private Finding Source(TrafficSnapshot traffic)
    {
        if (_callers.Count > 0)
        {
            var summary = Finding.Ok(
                $"{_source} has {_callers.Count} {(_callers.Count == 1 ? "proxy" : "proxies")}, connected and in sync.");
            var problems = _proxies.Disconnected(_callers).Concat(_proxies.OutOfSync(_callers))
                .Concat(_proxies.Unusable(_callers, IsAboutSource));
            return Finding.Merge(problems.Concat(_proxies.Expiring(_callers, TimeSpan.Zero)).DefaultIfEmpty(summary));
        }

        if (_facts.View.Catalog.ConnectInstances(_source).Any())
            return Finding.Ok($"{_source} is Connect-native, so it opens its own connections.");
        if (traffic.AllSeries.Select(series => series.Key).FirstOrDefault(
            e => e is { Inbound: true, Datacenter: not "" } && (e.Source, e.Destination) == (_source, _destination)) is { } remote)
        {
            return Finding.Error(
                $"{_source} calls from {remote.Datacenter}, and has no proxy in {_facts.Datacenter}.",
                $"Explain the call there, with --datacenter {remote.Datacenter}.");
        }

        var problem = _facts.View.Catalog.HasService(_source)
            ? $"{_source} has no sidecar."
            : _facts.NoInstances(_source) ?? _facts.NotRegistered(_source);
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
        var (egress, host) = (new EgressFindings(_facts), _external?.Host ?? ExternalHost.Normalize(HostName.Of(_query.Host)));
        if (ExternalHost.IsAuthority(_destination)) return egress.Unmatched(_source, _callers, host!, _external!.Value.Port);
        if (egress.Upstream(_source, _callers, _destination, _declared.Count > 0 ? Path : null, host) is { } obstacle) return obstacle;
        if (IsProxyless && _declared.Count == 0)
            return Finding.Error($"xDS does not list the external service {_destination}.", "Write a service-resolver with its name.");
        var add = _callers[0].Kind == ServiceKind.ConnectProxy
            ? $"Start its sidecar with `--upstream {_destination}:PORT`, or add the upstream to its registration."
            : _facts.HasAttachedListeners(_source) ? $"Attach a route with the backend {_destination} to the Gateway, and read its status."
            : $"Add {_destination} to a listener in the ingress-gateway entry of {_source}.";
        if (_declared.Count == 0)
        {
            var checks = _callers[0].Kind == ServiceKind.IngressGateway
                ? ExternalChecks.OfIngress(_facts.View.Config, _source)
                : ExternalChecks.OfService(_facts.View.Config, _source);
            if (checks.Any(check => check.Service == _destination))
                return Finding.Ok($"Only the external authorization of {_source} calls {_destination}.");
            var others = _callers.SelectMany(_facts.Resolver.Declared)
                .Select(p => p.Service).Where(_facts.Sees.Service).Distinct().ToList();
            var typo = others.Find(s => !KnownServices.Contains(_facts.View, s) && _facts.Suggest(s) == _destination);
            var has = typo is not null ? $" Its upstream {typo} is not registered and looks misspelled."
                : others.Count > 0 ? $" It has {Finding.List(others)}."
                : "";
            return Finding.Error($"{_source} has no upstream {_destination}.{has}", add);
        }

        if (Path.Clusters is [var only] && only.IsIn(_facts.Datacenter) && !KnownServices.Contains(_facts.View, _destination)
            && _facts.Resolver.Plaintext(Path.Clusters[0]) == 0)
        {
            return _facts.NoInstances(_destination) is { } known
                ? Finding.Error($"The upstream {known}", "Start the service.")
                : Finding.Error($"The upstream {_facts.NotRegistered(_destination)}", "Correct the name, or start the service.");
        }

        if (_ingress is { Host: null })
        {
            return Finding.Error(
                $"On {Path.Listener}, the host {DisplayText.Of(_ingress.Authority)} does not lead to {_destination}.",
                _ingress.Listener.Listeners.IsEmpty
                    ? $"Correct the Host header, or the service's Hosts in the ingress-gateway entry of {_source}."
                    : "Correct the Host header, or the hostname of a listener of the Gateway.");
        }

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

    private Finding Route(RouteRule rule, SimulatedRequest? request)
    {
        var isGiven = _query.IsExact || _query.Method.Length + _query.Target.Length > 0;
        var index = Path.Rules.IndexOf(rule);
        var (name, edit) = Path.AttachedRoute switch
        {
            null => (index == Path.Rules.Length - 1 ? "The default route" : $"Routes[{index}]", $"Edit the routes of {_destination}."),
            "" => ("No route matches, so the gateway", "Correct the request, or the route's hostnames and matches."),
            var entry => (_facts.ResourceOf(entry), "Read the conditions in the route's status."),
        };
        var shares = rule.Shares.Where(s => s.Parts > 0).Select(s =>
            (s.Parts == RouteShare.Whole ? "" : PathFindings.Percent(s) + " ") + $"to {_paths.Name(Path.WithFailover(s.Cluster)[0])}");
        var result = rule switch
        {
            { Fault: { AbortPercent: > 0 } fault } when !IsProxyless => new Finding(
                fault.AbortPercent >= 100 ? Outcome.Error : Outcome.Warning,
                $"{name} injects a fault: {fault.AbortPercent}% of requests get {fault.AbortStatus}.", edit),
            { Response: { StatusCode: >= 400 } response } => Finding.Error($"{name} responds with {response.StatusCode} itself.", edit),
            { Response: { } response } => Finding.Ok($"{name} responds with {response.StatusCode} itself."),
            { Redirect: not null } => Finding.Ok($"{name} responds with a redirect."),
            { Fault: { DelayPercent: > 0, Delay.Ticks: > 0 } fault } when !IsProxyless => Finding.Warning(
                $"{name} injects a fault: {fault.DelayPercent}% of requests wait {DurationText.Format(fault.Delay)}.", edit),
            _ when _ingress is { IsForAnotherBackend: true } =>
                Finding.Warning($"{name} forwards {string.Join(", ", shares)}, not to {_destination}.", "Correct the host or the path."),
            _ when isGiven && Path.Table is null && !PeeredName.IsPeered(_destination)
                && !ConfigEntrySets.IsHttpLike(_facts.View.Config.ProtocolOf(_destination)) => Finding.Warning(
                $"No config entry gives {_destination} an HTTP protocol, so no route or intention can match on the method or path.",
                $"Write a service-defaults entry named {_destination} with Protocol = \"http\"."),
            _ => Finding.Ok($"{name} forwards {string.Join(", ", shares)}."),
        };
        var dependsOnMore = request is not null && !_query.IsExact
            && (rule.Match is { Header.IsEmpty: false } || Path.Rules.Take(index).Any(r => r.Match is { } m && request.MayMatch(m)));
        return dependsOnMore
            ? result with { Details = [$"Assumes {request!.Http.Method} {request.Http.Target} without headers; other routes may match."] }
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
    private IEnumerable<Finding> Receivers(ClusterTarget target)
    {
        if (!target.IsIn(_facts.Datacenter))
            return target.Peer.Length > 0 ? [new PeeringFindings(_facts).State(target.Peer)] : [];
        var (service, all) = (target.Service, _facts.ReceiversOf(target.Service));
        var proxies = all.FindAll(p => _facts.Sees.Service(MeshFacts.ServiceOf(p)));
        var isDown = proxies.TrueForAll(p => _facts.ReportOf(p) is { Status.AppError.Length: > 0 });
        return _proxies.UnreachableApp(proxies).Select(f => isDown ? f with { Status = Outcome.Error } : f)
            .Concat(_proxies.Expiring(proxies, TimeSpan.Zero)).Concat(_proxies.RejectingNamespaceOf(_source, proxies))
            .Concat(_proxies.OutOfSync(proxies).Select(f => f with { Status = Outcome.Warning }))
            .Concat(
                _proxies.Unusable(all, e => HasNoOtherStep(e)
                    && (e.Service.Length == 0 || _facts.Aliases.IdentitiesOf(service).Append(service).Contains(e.Service))));
    }

    private bool IsAboutSource(Wire.V1.UnusableSetting error) => error.Kind switch
    {
        SettingError.Proxyless => error.Service.Length == 0,
        SettingError.XdsClient => Path.Clusters.Any(cluster => cluster.Service == error.Service),
        _ => HasNoOtherStep(error),
    };

    private static bool HasNoOtherStep(Wire.V1.UnusableSetting error) => error.Kind is not (SettingError.Jwks or SettingError.Redis);

    private IEnumerable<Finding> Access(SimulatedRequest? received, List<Hop> hops, TrafficStats seen)
    {
        var (access, proxyless) = (new AccessFindings(_facts, _source, seen), new ProxylessFindings(_facts));
        if (received is not null && _ingress?.Host?.Permission is { } permission)
            yield return access.Gateway(permission, received);
        foreach (var hop in hops)
        {
            if (_facts.Resolver.Plaintext(hop.Target) is > 0 and var count)
            {
                yield return Finding.Warning(
                    $"{count} of the endpoints of {hop.Target.Service} have no sidecar, and get plaintext without intentions.",
                    "To secure them, inject their pods.");
            }

            foreach (var (identity, decision) in _facts.Resolver.Decide(_source, hop.Target))
            {
                yield return access.Intention(identity, decision, hop.Request);
                foreach (var finding in proxyless.Serves(hop.Target.Service)
                    ? proxyless.Access(_source, identity, decision, hop.Request)
                    : [])
                    yield return finding;
            }
        }

        var destinations = hops.Select(h => (h.Target.Service, IsHttp: h.Request is not null));
        foreach (var finding in access.External(Path.IngressPort > 0 ? destinations.Append((_source, received is not null)) : destinations))
            yield return finding;
    }

    /// <param name="delivered">The part of <paramref name="seen"/> that passed an ingress gateway's own limits.</param>
    private IEnumerable<Finding> Limits(SimulatedRequest? received, List<Hop> hops, TrafficStats seen, TrafficStats delivered)
    {
        var (total, atDestination) = (seen.Flags.GetValueOrDefault("RL"), delivered.Flags.GetValueOrDefault("RL"));
        var gateway = _ingress is null ? null : new LimitFindings(_facts, _source, Path.Protocol).Of([received], total - atDestination);
        if (gateway is { Details.Count: > 0 })
            yield return gateway;
        var rejected = gateway is { Status: Outcome.Error } ? atDestination : total;
        foreach (var requests in from hop in hops from id in _facts.Aliases.IdentitiesOf(hop.Target.Service) group hop.Request by id)
        {
            var proxyless = new ProxylessFindings(_facts);
            foreach (var finding in proxyless.Serves(requests.Key) ? proxyless.Limits(requests.Key, requests) : [])
                yield return finding;
            if (_facts.ProxiesOf(requests.Key) is [_, ..] proxies && proxies.TrueForAll(proxy => proxy.IsProxyless()))
            {
                yield return Finding.Skipped("A proxyless server applies no rate limits.");
                continue;
            }

            yield return _facts.Sees.Service(requests.Key)
                ? new LimitFindings(_facts, requests.Key, Path.Protocol).Of(requests, rejected)
                : Finding.Skipped("This token may not read the destination's identity.");
        }
    }

    /// <summary>One share of a route, the cluster that serves it, and the request that arrives there; null for TCP.</summary>
    private sealed record Hop(RouteShare Share, ClusterTarget Target, SimulatedRequest? Request);
}
