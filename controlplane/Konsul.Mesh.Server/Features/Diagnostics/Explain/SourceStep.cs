using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Server.Features.Diagnostics.Findings;
using Konsul.Mesh.Server.Features.Traffic;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Features.Diagnostics.Explain;

/// <summary>Step 1: whether the caller has a proxy that is connected, in sync and able to use its settings and certificate.</summary>
internal sealed class SourceStep(MeshFacts facts, ResolvedCall call)
{
    public const string Name = "source";

    private static readonly TimeSpan RecentCalls = TimeSpan.FromSeconds(15);

    private readonly ProxyFindings _proxies = new(facts);

    public Finding Explain(TrafficSnapshot traffic)
    {
        if (call.SourcePeer.Length > 0)
            return new PeeringFindings(facts).State(call.SourcePeer);
        if (call.SourceProxies.Count > 0)
            return StateOfProxies(traffic);
        if (facts.Refusals.OfService(call.Source).FirstOrDefault() is { } refusal)
            return OnItsLastConfiguration(refusal);
        if (facts.View.Catalog.ConnectInstances(call.Source).Any())
            return Finding.Ok($"{call.Source} is Connect-native, so it opens its own connections.");
        return CallsFromAnotherDatacenter(traffic) ?? MissingProxy();
    }

    /// <summary>A proxy that has lost the servers still forwards calls.</summary>
    private static Finding OnItsLastConfiguration(Finding disconnected) => disconnected with
    {
        Status = Outcome.Warning,
        Message = $"{disconnected.Message} Calls use its last configuration, until its certificate expires.",
    };

    /// <summary>Whether it is refused despite a valid certificate, or the destination has had calls since its last report.</summary>
    private bool IsRunning(TrafficSnapshot traffic)
    {
        if (facts.Refusals.OfService(call.Source).Any())
            return true;

        // A proxy that was killed has made calls for up to one interval after its last report.
        var recently = facts.Now - RecentCalls;
        var silentSince = facts.LastReportOf(call.Source) + (RecentCalls / 2);
        var since = silentSince > recently ? silentSince.Value : recently;
        var received = traffic.AllSeries.Where(series => series.Key.Inbound && series.Key.Source == call.Source);
        return CallInterval.Read(received, (start, _) => start > since.ToUnixTimeMilliseconds()).Exists(interval => interval.Calls > 0);
    }

    private Finding StateOfProxies(TrafficSnapshot traffic)
    {
        var proxies = call.SourceProxies;
        List<Finding> problems =
        [
            .. _proxies.Disconnected(proxies).Select(finding => IsRunning(traffic) ? OnItsLastConfiguration(finding) : finding),
            .. _proxies.OutOfSync(proxies),
            .. _proxies.Unusable(proxies, AffectsTheCall),
            .. _proxies.Expiring(proxies, TimeSpan.Zero),
            .. _proxies.ShortOfMemory(proxies).Select(finding => finding with { Status = Outcome.Warning }),
        ];
        if (problems.Count > 0)
            return Finding.Merge(problems);

        var noun = proxies.Count == 1 ? "proxy" : "proxies";
        return Finding.Ok($"{call.Source} has {proxies.Count} {noun}, connected and in sync.");
    }

    private bool AffectsTheCall(UnusableSetting setting) => setting.Kind switch
    {
        // The intention step and the limit step report these, if the call depends on them.
        SettingError.Jwks or SettingError.Redis => false,

        // The route step reports what a proxyless client ignores in the routes of one service.
        SettingError.Proxyless => setting.Service.Length == 0,
        SettingError.XdsClient => call.Path.Clusters.Any(cluster => cluster.Service == setting.Service),
        _ => true,
    };

    private Finding? CallsFromAnotherDatacenter(TrafficSnapshot traffic)
    {
        var remoteEdge = traffic.AllSeries
            .Select(series => series.Key)
            .Where(edge => edge.Source == call.Source && edge.Destination == call.Destination)
            .FirstOrDefault(edge => edge is { Inbound: true, Datacenter: not "" });
        if (remoteEdge is null)
            return null;
        return Finding.Error(
            $"{call.Source} calls from {remoteEdge.Datacenter}, and has no proxy in {facts.Datacenter}.",
            $"Explain the call there, with --datacenter {remoteEdge.Datacenter}.");
    }

    private Finding MissingProxy()
    {
        var problem = facts.View.Catalog.HasService(call.Source)
            ? $"{call.Source} has no sidecar."
            : facts.NoInstances(call.Source) ?? facts.NotRegistered(call.Source);

        // A sidecar that dials the wrong port of the servers never registers, and may be the missing one.
        if (_proxies.Misdirected() is { } wrongPort)
            return wrongPort with { Message = $"{problem} {wrongPort.Message}" };
        return Finding.Error(
            problem,
            $"Run `konsul-proxy sidecar --sidecar-for ID` beside {call.Source}, or inject its pods. If it runs, read its log.");
    }
}
