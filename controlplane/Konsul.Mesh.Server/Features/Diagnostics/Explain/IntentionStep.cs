using Konsul.Mesh.Server.Features.Diagnostics.Findings;

namespace Konsul.Mesh.Server.Features.Diagnostics.Explain;

/// <summary>Step 5: whether the call is authorized, by an ingress gateway's JWT requirement, intentions and external checks.</summary>
internal sealed class IntentionStep(MeshFacts facts, ResolvedCall call, RoutedCall routed)
{
    public const string Name = "intention";

    public Finding Explain(ObservedCalls observed)
    {
        if (routed.IsPreflight)
            return RoutedCall.NotForwarded;

        var access = new AccessFindings(facts, call.Source, observed.All);
        var hops = routed.HopsInThisMesh;
        var findings = new List<Finding>();
        if (call.Request is { } request && call.Ingress?.Host?.Permission is { } jwtRequirement)
            findings.Add(access.Gateway(jwtRequirement, request));
        findings.AddRange(hops.SelectMany(hop => IntentionsAt(hop, access)));
        findings.AddRange(access.External(ServicesPassed(hops)));
        findings.AddRange(routed.ReferralsToPeers(call.Source));
        return RoutedCall.Merge(findings);
    }

    private IEnumerable<Finding> IntentionsAt(Hop hop, AccessFindings access)
    {
        var service = hop.Target.Service;
        var withoutSidecar = facts.Resolver.Plaintext(hop.Target);
        if (withoutSidecar > 0)
        {
            var transport = hop.Target.BackendTls is null ? "plaintext" : "TLS by their policy,";
            yield return Finding.Warning(
                $"{withoutSidecar} of the endpoints of {service} have no sidecar, and get {transport} without intentions.",
                "To secure them, inject their pods.");
        }

        // A Kubernetes Service may select pods of several service accounts. Each is an identity with its own intentions.
        var proxyless = new ProxylessFindings(facts);
        foreach (var (identity, decision) in facts.Resolver.Decide(call.Source, hop.Target))
        {
            yield return access.Intention(identity, decision, hop.Request);
            if (!proxyless.Serves(service))
                continue;
            foreach (var difference in proxyless.Access(call.Source, identity, decision, hop.Request))
                yield return difference;
        }
    }

    /// <summary>The services whose proxies may ask an external authorization service: the destinations, and an ingress gateway.</summary>
    private List<(string Service, bool IsHttp)> ServicesPassed(List<Hop> hops)
    {
        var services = hops.ConvertAll(hop => (hop.Target.Service, IsHttp: hop.Request is not null));
        var isFromIngress = call.Path.IngressPort > 0;
        if (isFromIngress)
            services.Add((call.Source, IsHttp: call.Request is not null));
        return services;
    }
}
