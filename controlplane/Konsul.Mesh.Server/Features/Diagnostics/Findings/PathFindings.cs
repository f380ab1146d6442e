using System.Globalization;
using Konsul.Mesh.Discovery.Diagnosis;
using Konsul.Mesh.Discovery.Translation;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Server.Features.Traffic;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Queries;

namespace Konsul.Mesh.Server.Features.Diagnostics.Findings;

/// <summary>Findings on the path between an upstream and its destination. Both check and explain report these.</summary>
internal sealed class PathFindings(MeshFacts facts)
{
    private readonly Dictionary<(string, string, bool), (int Healthy, string Reason)> _health = [];

    public static string Percent(RouteShare share) =>
        (100.0 * share.Parts / RouteShare.Whole).ToString("0.####", CultureInfo.InvariantCulture) + "%";

    public string Name(ClusterTarget target) =>
        (target.IsWhole ? target.PeeredService : $"{target.Service} (subset {target.SubsetName})")
        + (target.Datacenter == facts.Datacenter || target.Peer.Length > 0 ? "" : $" in {target.Datacenter}");

    /// <summary>The first of a cluster and its failover targets that has endpoints; null if none has.</summary>
    public ClusterTarget? Serving(UpstreamPath path, string cluster) => path.WithFailover(cluster).Find(t => Health(t).Healthy > 0);

    /// <param name="cluster">One of the upstream's clusters.</param>
    /// <param name="callers">The proxies that have this upstream.</param>
    public Finding Endpoints(UpstreamPath path, string cluster, IEnumerable<ServiceInstance> callers)
    {
        var own = path.WithFailover(cluster)[0];
        if (Serving(path, cluster) is not { } serving)
            return ServedByHeld(path.WithFailover(cluster)) ?? ServedBySilent(path.WithFailover(cluster), callers) ?? Empty(own);
        if (callers.Where(p => facts.StreamOf(p)?.UnreadableClusters.Contains(serving.Name) == true).ToList() is [_, ..] blind)
        {
            return Finding.Error(
                $"The ACL token of {facts.Names(blind)} may not read any instance of {serving.Service} with its sidecar.",
                $"Grant the token service:read on {serving.Service} and on {serving.Service}-sidecar-proxy, and node:read; "
                + "across namespaces, an allowing intention suffices.");
        }

        if (facts.Resolver.WithoutLocalEndpoint(serving, callers) is [_, ..] stranded)
        {
            return new Finding(
                path.WithFailover(cluster)[^1] == serving ? Outcome.Error : Outcome.Warning,
                $"{Name(serving)} has internalTrafficPolicy Local, and no ready meshed pod on the node of {facts.Names(stranded)}.",
                "Run one of its pods on that node, or set the policy to Cluster.");
        }

        var healthy = Health(serving).Healthy;
        var held = facts.Resolver.Held(serving) is > 0 and var count ? $", and {count} held" : "";
        var summary = $"{Name(serving)} has {healthy} healthy {(healthy == 1 ? "instance" : "instances")}{held}.";
        if (serving == own)
            return Finding.Ok(summary);
        var empty = Empty(own);
        return empty with { Status = Outcome.Warning, Message = $"{empty.Message} Calls fail over: {summary}" };
    }

    /// <summary>The fix for a call that no intention matches. A misspelled source or destination is the usual cause.</summary>
    public Finding DeniedByDefault(string source, string destination)
    {
        var intentions = facts.View.Intentions;
        var typo = intentions.ForDestination(destination).Where(i => IsTypo(i.SourceName, source))
            .Concat(intentions.ForSource(source).Where(i => IsTypo(i.DestinationName, destination)))
            .FirstOrDefault(facts.Sees.Intention);
        var denied = $"No intention matches {source} => {destination}, and the default is deny.";
        var create = facts.HowToAllow(source, destination);
        return typo is null ? Finding.Error(denied, create + ".") : Finding.Error(
            $"{denied} The intention {typo.SourceName} => {typo.DestinationName} looks misspelled.",
            $"{create}, then `konsulctl intention delete {typo.SourceName} {typo.DestinationName}`.");

        bool IsTypo(string written, string meant) =>
            !Intention.IsWildcard(written) && !KnownServices.Contains(facts.View, written) && facts.Suggest(written) == meant;
    }

    /// <summary>The critical checks of some instances, with their output.</summary>
    public List<string> FailingChecks(IEnumerable<ServiceInstance> instances) =>
    [
        .. (from instance in instances.Where(i => facts.Sees.Instance(i) && facts.View.Catalog.StandingOf(i) != Standing.Unselected)
            let checks = facts.View.Catalog.ChecksOf(instance.Node, instance.Id)
            let hasAgent = checks.Any(check => check.CheckId == LivenessChecks.NodeCheckId)
            from check in checks
            where check.Status == CheckStatus.Critical && !check.IsHold()
            select $"{facts.Name(instance)} fails the check \"{check.Name}\"{CauseOf(check, hasAgent)}").Take(5),
    ];

    /// <summary>The catalog API stores a probe without a type. Only the agent that sent it would run it.</summary>
    private static string CauseOf(HealthCheck check, bool hasAgent) => check switch
    {
        { Output.Length: > 0 } => $": {DisplayText.Of(check.Output.ReplaceLineEndings(" "), 200)}",
        { Type: "", Definition.Interval.Ticks: > 0 } when !hasAgent =>
            ": nothing runs a check that was registered through the catalog API; remove it, or report its status through that API",
        _ => "",
    };

    private (int Healthy, string Reason) Health(ClusterTarget target) =>
        _health.TryGetValue((target.Name, target.MeshGateway, target.Backend is null), out var known)
            ? known
            : _health[(target.Name, target.MeshGateway, target.Backend is null)] = facts.Resolver.Health(target, facts.Remote);

    private Finding? ServedByHeld(List<ClusterTarget> targets) => targets.Find(IsServedByHeld) is { } held
        ? Finding.Warning(
            $"{Name(held)} has only held instances, which take its calls as a last resort.",
            $"Start instances of a released version, or release this one with `konsulctl rollout promote {held.Service}`.")
        : null;

    /// <summary>Callers prefer a silent instance that they can reach.</summary>
    private bool IsServedByHeld(ClusterTarget target) => facts.Resolver.Held(target) > 0
        && (facts.Resolver.Silent(target, facts.Remote) == 0 || facts.Deployments.HaveHeldCalls([target.Service]));

    /// <summary>The servers cannot tell a dead instance from one that is cut off, but its callers' reports can.</summary>
    private Finding? ServedBySilent(List<ClusterTarget> targets, IEnumerable<ServiceInstance> callers)
    {
        if (targets.Find(t => facts.Resolver.Silent(t, facts.Remote) > 0) is not { } silent || facts.RecentTraffic is not { } traffic)
            return null;
        var sources = callers.Select(MeshFacts.ServiceOf).ToHashSet();
        var recent = TrafficStats.Sum(traffic.Value.Edges((from, to) => sources.Contains(from) && to == silent.PeeredService));
        if (recent.CompletionRate is not >= 0.99)
            return null;
        var empty = Empty(silent);
        return empty with
        {
            Status = Outcome.Warning,
            Message = $"{empty.Message} Recent calls succeeded.",
            Fix = "Repair their network path to the servers. Deregistering them would stop the calls.",
        };
    }

    private Finding Empty(ClusterTarget target)
    {
        var (service, reason) = (target.Service, Health(target).Reason);
        if (target.IsIn(facts.Datacenter) && facts.Refusals.Behind(service).FirstOrDefault() is { } refusal)
            return Finding.Error($"{Name(target)} has no healthy endpoint. {refusal.Message}", refusal.Fix);
        if (reason == EmptyReason.NotRegistered)
        {
            return facts.NoInstances(service) is { } known
                ? Finding.Error(known, $"Start {service} with a sidecar.")
                : Finding.Error(facts.NotRegistered(service), $"Correct the name, or start {service} with a sidecar.");
        }
        var fix = reason switch
        {
            _ when target.Peer.Length > 0 => PeeringFindings.FixFor(reason, target),
            EmptyReason.NoSidecar =>
                $"Run `konsul-proxy sidecar --sidecar-for ID` beside each instance of {service}, "
                + "inject its pods, or link it to a terminating gateway.",
            EmptyReason.CallerOnly => $"If {service} listens on a port, give its sidecars `--service-port`. Otherwise remove the upstream.",
            EmptyReason.SidecarsDown =>
                "Start the sidecars, and check that their `--server` names the gRPC port (8503 by default) and that they can reach it.",
            EmptyReason.Unhealthy => $"Start or repair the app. `konsulctl service get {service} --all` lists its checks.",
            EmptyReason.Held => $"Start instances of a released version, or run `konsulctl rollout promote {service}`.",
            EmptyReason.NotSelected => $"Correct the selector of the Service {service}, or start a pod that it selects.",
            EmptyReason.EmptySubset => $"Correct the subset's Filter ({target.Subset.Filter}), or start an instance that matches it.",
            EmptyReason.NoGateway => $"Link {service} in a terminating-gateway entry, and start that gateway.",
            EmptyReason.NoPort => $"Register {service} with a port and a weight above 0.",
            _ when reason.EndsWith(UpstreamResolver.NoMeshGateway, StringComparison.Ordinal) =>
                "Start `konsul-proxy gateway --kind mesh` there, or set the upstream's MeshGateway mode to none.",
            _ => $"Run `konsulctl datacenter list`, and `konsulctl check` against a server of {target.Datacenter}.",
        };
        var catalog = facts.View.Catalog;
        var message = facts.Resolver.Silent(target, facts.Remote) is > 0 and var silent
            ? $"{Name(target)} has no healthy endpoint: {reason}. "
                + $"Its {silent} silent {(silent == 1 ? "instance is" : "instances are")} the last resort."
            : $"{Name(target)} has no endpoint: {reason}.";
        return Finding.Error(message, fix) with
        {
            Details = FailingChecks(target.IsIn(facts.Datacenter) ? catalog.Instances(service).Concat(facts.ProxiesOf(service)) : []),
        };
    }
}
