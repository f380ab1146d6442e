using Konsul.Mesh.Discovery.Diagnosis;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Server.Features.Diagnostics.Findings;
using Konsul.Mesh.State.Catalog;

namespace Konsul.Mesh.Server.Features.Diagnostics;

/// <summary>The checks of what is running: proxies, instances and the upstreams between them.</summary>
/// <param name="includes">Selects the services to check.</param>
internal sealed class ServiceChecks(MeshFacts facts, Func<string, bool> includes)
{
    private static readonly TimeSpan SlowRedis = TimeSpan.FromMilliseconds(25);

    private readonly ProxyFindings _proxies = new(facts);
    private readonly PathFindings _paths = new(facts);
    private readonly HostFindings _hosts = new(facts);

    private Dictionary<string, ServiceInstance[]> Proxies => field ??= facts.View.Catalog.AllInstances.Where(facts.IsProxy)
        .GroupBy(MeshFacts.ServiceOf).Where(g => includes(g.Key)).ToDictionary(g => g.Key, g => g.ToArray());

    /// <summary>Each distinct upstream of each service, with the proxies that have it.</summary>
    public List<(string Source, UpstreamPath Path, ServiceInstance[] Callers)> Upstreams => field ??=
    [
        .. from service in Proxies
           from proxy in service.Value
           from path in facts.Resolver.Declared(proxy)
           where path.Clusters.All(c => facts.Sees.Service(c.Service))
           group (path, proxy) by (service.Key, path.Service, path.Datacenter) into same
           select (same.Key.Key, same.First().path, same.Select(s => s.proxy).ToArray()),
    ];

    public IEnumerable<Finding> Connected() =>
        Each(_proxies.Disconnected).Concat(_proxies.Misdirected() is { } found ? [found.About("HTTP port")] : []);

    public IEnumerable<Finding> InSync() => Each(_proxies.OutOfSync);

    /// <summary>Leaves to <see cref="Redis"/> what it finds in the traffic reports.</summary>
    public IEnumerable<Finding> Settings() => Each(proxies =>
    {
        var hasRedisFinding = _proxies.UnreachableRedis(proxies).Concat(RedisSetup(proxies)).Any();
        return
        [
            .. _proxies.Unusable(proxies, e => e.Kind != SettingError.Redis || !hasRedisFinding),
            .. _hosts.SharedUsers(proxies),
            .. _hosts.PortsOfApps(proxies),
        ];
    });

    public IEnumerable<Finding> Certificates(TimeSpan leafTtl) =>
        Each(proxies => _proxies.Expiring(proxies, TimeSpan.FromTicks(Math.Min(leafTtl.Ticks / 10, TimeSpan.TicksPerHour))))
            .Concat(Each(_proxies.InvalidCertificateFiles));

    public IEnumerable<Finding> Clocks() => Each(proxies => proxies
        .Select(p => facts.ReportOf(p) is { } report ? ClusterChecks.Skew(facts.Name(p), report.ClockSkew, "its server") : null)
        .OfType<Finding>());

    public IEnumerable<Finding> Versions(string current) => Each(proxies =>
        from proxy in proxies
        let stream = facts.StreamOf(proxy)
        group proxy by (Version: stream?.Version ?? current, Missing: string.Join(", ", stream?.MissingFeatures ?? [])) into same
        where same.Key.Version != current
        let version = same.Key.Version.Length > 0 ? same.Key.Version : "an unknown version"
        select Finding.Warning(
            $"{facts.Names(same)} runs {version}, and this server runs {current}."
            + (same.Key.Missing.Length > 0 ? $" It lacks these features: {same.Key.Missing}." : ""),
            "Upgrade the servers first, then restart the proxies with the same version."));

    public IEnumerable<Finding> Memory() => Each(_proxies.ShortOfMemory);

    public IEnumerable<Finding> Redis() => Each(proxies => _proxies.UnreachableRedis(proxies).Concat(RedisSetup(proxies)));

    public IEnumerable<Finding> Health() => Each(_proxies.UnreachableApp).Concat(facts.Avoidance.Of(includes)).Concat(
        from instance in facts.View.Catalog.AllInstances
        where instance.Kind != ServiceKind.ConnectProxy && facts.View.Catalog.StandingOf(instance) != Standing.Unselected
        group instance by instance.QualifiedName into service
        where service.Key != Model.Names.ServerService && includes(service.Key)
        let critical = service.Where(i => facts.View.Catalog.StatusOf(i.Node, i.Id) == CheckStatus.Critical)
        let failing = critical.Where(i => facts.View.Catalog.StandingOf(i) != Standing.Held).ToList()
        where failing.Count > 0
        let refusal = facts.Refusals.Behind(service.Key).FirstOrDefault()
        select new Finding(
            Outcome.Warning, $"{failing.Count} of {service.Count()} instances fail a health check.",
            refusal is not null ? $"{refusal.Message} {refusal.Fix}"
                : failing.Exists(one => facts.View.Catalog.StandingOf(one) == Standing.Silent)
                ? "Check their network path to the servers: a silent instance may still serve calls. Deregister it only if it is gone."
                : "Start or repair them. If they are gone, run `konsulctl service deregister ID --node NODE`.")
        { Subject = service.Key, Details = _paths.FailingChecks(failing) });

    public IEnumerable<Finding> Endpoints() =>
        from upstream in Upstreams
        from cluster in ClustersOf(upstream.Path)
        where !IsOnlyARouter(upstream.Path, cluster)
        let finding = _paths.Endpoints(upstream.Path, cluster, upstream.Callers)
        where finding.Status != Outcome.Ok
        select finding.About($"{upstream.Source} => {upstream.Path.Service}");

    /// <summary>An explicit deny is someone's decision. A declared upstream that only the default denies is an oversight.</summary>
    public IEnumerable<Finding> Access() =>
        from upstream in Upstreams
        from cluster in ClustersOf(upstream.Path)
        let target = _paths.Serving(upstream.Path, cluster)
        where target is not null
        from decided in facts.Resolver.Decide(upstream.Source, target)
        where decided.Decision is { Allowed: false, IntentionId: "", Permissions: null } && facts.Sees.IntentionsOf(decided.Destination)
        select _paths.DeniedByDefault(upstream.Source, decided.Destination).About($"{upstream.Source} => {upstream.Path.Service}");

    public IEnumerable<Finding> Protocols() =>
        from edge in facts.RecentTraffic?.Value.Edges((source, destination) => includes(source) && facts.Sees.Service(destination)) ?? []
        let finding = ProtocolFindings.Mismatch(edge.Source, edge.Destination, edge.Stats)
        where finding is not null && edge.Source.Length > 0
        select finding.About($"{edge.Source} => {edge.Destination}");

    private static IEnumerable<string> ClustersOf(UpstreamPath path) =>
        path.Rules.SelectMany(r => r.Shares).Where(s => s.Parts > 0).Select(s => s.Cluster).Distinct();

    /// <summary>A name that has only ever been a router needs no instances for the requests that match none of its routes.</summary>
    private bool IsOnlyARouter(UpstreamPath path, string cluster) =>
        cluster == path.Clusters[0].Name && path.Rules.Length > 1
        && !path.Rules.SkipLast(1).SelectMany(rule => rule.Shares).Any(share => share.Cluster == cluster)
        && path.Clusters[0].IsIn(facts.Datacenter) && !facts.View.Catalog.HasService(path.Service)
        && facts.ReceiversOf(path.Service).Count == 0 && facts.LastReportOf(path.Service) is null;

    private IEnumerable<Finding> RedisSetup(IReadOnlyList<ServiceInstance> proxies)
    {
        var limits = (facts.View.Config.Find(RateLimit.KindWord, MeshFacts.ServiceOf(proxies[0])) as RateLimit)?.Limits ?? [];
        var alone = proxies.Where(p => !p.IsProxyless() && facts.ReportOf(p) is { Status.Redis: null }).ToList();
        var othersShare = proxies.Any(p => facts.ReportOf(p)?.Status.Redis is not null);
        if (alone.Count > 0 && othersShare && limits.Any(l => l.Mode != "local"))
        {
            yield return Finding.Warning(
                $"{facts.Names(alone)} has no Redis, so it admits its share of the rate limit on top of what the other proxies admit.",
                "Start all of the service's proxies with `--redis`.");
        }

        if (proxies.Where(p => facts.ReportOf(p)?.Status.Redis is { Error: "" } r && r.LatencyUs > SlowRedis.TotalMicroseconds).ToList()
            is [_, ..] slow)
        {
            yield return Finding.Warning(
                $"Redis takes more than {SlowRedis.TotalMilliseconds} ms to respond to {facts.Names(slow)}.",
                "Move Redis closer to the proxies, or raise `--redis-timeout`.");
        }
    }

    private IEnumerable<Finding> Each(Func<IReadOnlyList<ServiceInstance>, IEnumerable<Finding>> check) =>
        Proxies.SelectMany(service => check(service.Value).Select(finding => finding.About(service.Key)));
}
