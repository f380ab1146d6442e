using Konsul.Mesh.Discovery.Translation;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Server.Features.Diagnostics.Findings;
using UnusableSetting = Konsul.Mesh.Wire.V1.UnusableSetting;

namespace Konsul.Mesh.Server.Features.Diagnostics.Explain;

/// <summary>Step 4: whether each hop has healthy instances, with proxies that can take the call.</summary>
internal sealed class EndpointsStep(MeshFacts facts, ResolvedCall call, RoutedCall routed)
{
    public const string Name = "endpoints";

    public Finding Explain()
    {
        var health = routed.Hops.Select(hop => HealthOf(hop.Share));
        var proxyProblems = routed.Hops.SelectMany(hop => ProblemsOfReceivers(hop.Target));
        var avoided = facts.Avoidance.Of(service => routed.Hops.Exists(hop => hop.Target.PeeredService == service));
        var merged = RoutedCall.Merge([.. health, .. proxyProblems, .. avoided]);
        return merged with { Details = [.. merged.Details, .. HeldVersions()] };
    }

    /// <summary>They are details and no warnings, because the other versions take the calls.</summary>
    private IEnumerable<string> HeldVersions() => routed.Hops
        .Where(hop => hop.Target.IsIn(facts.Datacenter))
        .SelectMany(hop => facts.Deployments.Behind(hop.Target.Service))
        .DistinctBy(version => (version.Service, version.Version))
        .Select(facts.Deployments.StateOf)
        .SelectMany(state => state.Details.Prepend(state.Message));

    private Finding HealthOf(RouteShare share)
    {
        if (call.Path.IsByAddress)
            return Finding.Ok($"No Service port of this name selects the pods of {call.Destination}. Calls to their addresses use mTLS.");

        var health = new PathFindings(facts).Endpoints(call.Path, share.Cluster, call.ProxiesWithUpstream);
        var failsInPart = health.Status == Outcome.Error && share.Parts < RouteShare.Whole;
        return failsInPart ? health with { Message = $"{PathFindings.Percent(share)} of the calls fail. {health.Message}" } : health;
    }

    /// <summary>Problems of the destination's proxies that its health checks may not show.</summary>
    private IEnumerable<Finding> ProblemsOfReceivers(ClusterTarget target)
    {
        // Proxies report only to their own datacenter.
        if (!target.IsIn(facts.Datacenter))
            return target.Peer.Length > 0 ? [new PeeringFindings(facts).State(target.Peer)] : [];

        var findings = new ProxyFindings(facts);
        var receivers = facts.ReceiversOf(target.Service);
        var readable = receivers.FindAll(proxy => facts.Sees.Service(MeshFacts.ServiceOf(proxy)));
        var isEveryAppDown = readable.TrueForAll(proxy => facts.ReportOf(proxy) is { Status.AppError.Length: > 0 });
        return
        [
            .. findings.UnreachableApp(readable).Select(finding => isEveryAppDown ? finding with { Status = Outcome.Error } : finding),
            .. findings.Expiring(readable, TimeSpan.Zero),

            // A proxy that is behind still serves calls, with its earlier configuration.
            .. findings.OutOfSync(readable).Select(finding => finding with { Status = Outcome.Warning }),

            // A shortage of memory is meant to hurt only the client that causes it.
            .. findings.ShortOfMemory(readable).Select(finding => finding with { Status = Outcome.Warning }),
            .. findings.Unusable(receivers, setting => Affects(setting, target.Service)),
        ];
    }

    /// <summary>A terminating gateway stands for several services, and a setting may belong to another of them.</summary>
    private bool Affects(UnusableSetting setting, string service)
    {
        // The intention step and the limit step report these, if the call depends on them.
        if (setting.Kind is SettingError.Jwks or SettingError.Redis)
            return false;

        var isAboutWholeProxy = setting.Service.Length == 0;
        return isAboutWholeProxy || setting.Service == service || facts.Aliases.IdentitiesOf(service).Contains(setting.Service);
    }
}
