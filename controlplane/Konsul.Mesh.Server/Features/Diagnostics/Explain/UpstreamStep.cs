using Konsul.Mesh.Discovery.Diagnosis;
using Konsul.Mesh.Discovery.Translation;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.Egress;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Server.Features.Diagnostics.Findings;
using Konsul.Mesh.State.Queries;

namespace Konsul.Mesh.Server.Features.Diagnostics.Explain;

/// <summary>Step 2: whether the source's proxies know the destination, and send its calls through the mesh.</summary>
internal sealed class UpstreamStep(MeshFacts facts, ResolvedCall call)
{
    public const string Name = "upstream";

    private readonly string _source = call.Source;
    private readonly string _destination = call.Destination;
    private readonly UpstreamPath _path = call.Path;

    private bool HasUpstream => call.ProxiesWithUpstream.Count > 0;

    /// <summary>Gives the first obstacle, as each check assumes that those before it found none.</summary>
    public Finding Explain()
    {
        // For a peer's service, an export takes the place of the upstream.
        if (call.SourcePeer.Length > 0)
            return new PeeringFindings(facts).Export(call.SourcePeer, _destination);
        if (call.SourceProxies.Count == 0)
            return Finding.Skipped("The source has no proxy. The other steps assume an upstream with default settings.");

        return EgressObstacle()
            ?? MissingUpstream()
            ?? UnknownDestination()
            ?? WrongIngressHost()
            ?? PlaintextPassthrough()
            ?? ProxiesWithoutUpstream()
            ?? Reachable();
    }

    private Finding? EgressObstacle()
    {
        var egress = new EgressFindings(facts);
        if (ExternalHost.IsAuthority(_destination))
        {
            var address = call.ExternalAddress!.Value;
            return egress.Unmatched(_source, call.SourceProxies, address.Host, address.Port);
        }

        var host = call.ExternalAddress?.Host ?? ExternalHost.Normalize(HostName.Of(call.Query.Host));
        return egress.Upstream(_source, call.SourceProxies, _destination, HasUpstream ? _path : null, host);
    }

    private Finding? MissingUpstream()
    {
        if (HasUpstream)
            return null;
        if (call.IsProxyless)
            return Finding.Error($"xDS does not list the external service {_destination}.", "Write a service-resolver with its name.");
        if (IsAuthorizationService())
            return Finding.Ok($"Only the external authorization of {_source} calls {_destination}.");
        if (call.SourceProxies[0].IsInProcess() && GatewayLink.GatewaysTo(facts.View, _destination).Any())
        {
            return Finding.Error(
                $"The library of {_source} does not know the external service {_destination}, and asks DNS for its name.",
                "Write a service-resolver with its name.");
        }

        return Finding.Error($"{_source} has no upstream {_destination}.{HintAboutOtherUpstreams()}", HowToAddUpstream());
    }

    /// <summary>A proxy reaches its external authorization service without an upstream.</summary>
    private bool IsAuthorizationService()
    {
        var checks = call.SourceProxies[0].Kind == ServiceKind.IngressGateway
            ? ExternalChecks.OfIngress(facts.View.Config, _source)
            : ExternalChecks.OfService(facts.View.Config, _source);
        var ofHosts = (facts.View.Config.Find(IngressGateway.KindWord, _source) as IngressGateway)?.Authorizers() ?? [];
        return checks.Any(check => check.Service == _destination) || ofHosts.Any(authorizer => authorizer.Service == _destination);
    }

    /// <returns>A sentence after a space, or nothing.</returns>
    private string HintAboutOtherUpstreams()
    {
        var others = call.SourceProxies
            .SelectMany(facts.Resolver.Declared)
            .Select(path => path.Service)
            .Where(facts.Sees.Service)
            .Distinct()
            .ToList();
        var typo = others.Find(other => !KnownServices.Contains(facts.View, other) && facts.Suggest(other) == _destination);
        if (typo is not null)
            return $" Its upstream {typo} is not registered and looks misspelled.";
        return others.Count > 0 ? $" It has {Finding.List(others)}." : "";
    }

    private string HowToAddUpstream()
    {
        if (call.SourceProxies[0].Kind == ServiceKind.ConnectProxy)
            return $"Start its sidecar with `--upstream {_destination}:PORT`, or add the upstream to its registration.";
        if (facts.HasAttachedListeners(_source))
            return $"Attach a route with the backend {_destination} to the Gateway, and read its status.";
        return $"Add {_destination} to a listener in the ingress-gateway entry of {_source}.";
    }

    /// <summary>A name need not be registered if its calls go elsewhere, or to a Gateway's backend without sidecars.</summary>
    private Finding? UnknownDestination()
    {
        var isOnlyLocal = _path.Clusters is [var only] && only.IsIn(facts.Datacenter);
        if (!isOnlyLocal || KnownServices.Contains(facts.View, _destination) || facts.Resolver.Plaintext(_path.Clusters[0]) > 0)
            return null;
        if (facts.NoInstances(_destination) is { } hasNoInstances)
            return Finding.Error($"The upstream {hasNoInstances}", "Start the service.");
        return Finding.Error($"The upstream {facts.NotRegistered(_destination)}", "Correct the name, or start the service.");
    }

    private Finding? WrongIngressHost()
    {
        if (call.Ingress is not { Host: null } ingress)
            return null;

        var isGatewayApi = !ingress.Listener.Listeners.IsEmpty;
        var fix = isGatewayApi
            ? "Correct the Host header, or the hostname of a listener of the Gateway."
            : $"Correct the Host header, or the service's Hosts in the ingress-gateway entry of {_source}.";
        return Finding.Error($"On {_path.Listener}, the host {DisplayText.Of(ingress.Authority)} does not lead to {_destination}.", fix);
    }

    private Finding? PlaintextPassthrough() => _path.Passthrough switch
    {
        Passthrough.ExcludedPort => Finding.Warning(
            $"The pods of {_destination} exclude its port, so the transparent proxy passes calls through without mTLS or intentions.",
            "To secure them, remove the port from konsul.io/exclude-inbound-ports."),
        Passthrough.Permissive => Finding.Warning(
            $"The proxy of {_source} does not know {_destination}, so calls pass as plaintext, which its permissive pods accept.",
            "Allow the call with an intention before making them strict."),
        Passthrough.NoSidecar => Finding.Warning(
            $"{_destination} has no sidecar, so the transparent proxy passes calls through without mTLS, routes or intentions.",
            $"Inject the pods of {_destination}, or run `konsul-proxy sidecar --sidecar-for ID` beside it."),
        _ => null,
    };

    private Finding? ProxiesWithoutUpstream()
    {
        var lacking = call.SourceProxies.Except(call.ProxiesWithUpstream).ToList();
        if (lacking.Count == 0)
            return null;
        return Finding.Warning(
            $"{facts.Names(lacking)} lacks the upstream {_destination}, which other proxies of {_source} have.", HowToAddUpstream());
    }

    private Finding Reachable()
    {
        if (call.Ingress is { IsForAnotherBackend: true })
            return Finding.Ok($"{_path.Listener} takes the request.");

        var cluster = new PathFindings(facts).Name(_path.Clusters[0]);
        var protocol = _path.Protocol == ServiceProtocol.Auto ? "detected" : _path.Protocol.ToString().ToLowerInvariant();
        var isLibrary = _path.Listener == UpstreamPath.Captured && call.ProxiesWithUpstream.All(proxy => proxy.IsInProcess());
        return Finding.Ok($"{(isLibrary ? "The app's HTTP client" : _path.Listener)} leads to {cluster}; the protocol is {protocol}.");
    }
}
