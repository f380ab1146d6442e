using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Ca;
using Konsul.Mesh.Contracts;
using Konsul.Mesh.Contracts.Diagnosis;
using Konsul.Mesh.Contracts.Rollouts;
using Konsul.Mesh.Contracts.Routes;
using Konsul.Mesh.Discovery;
using Konsul.Mesh.Discovery.Diagnosis;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Model.Egress;
using Konsul.Mesh.Model.Platforms;
using Konsul.Mesh.Net;
using Konsul.Mesh.Server.Authorization;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Features.Autopilot;
using Konsul.Mesh.Server.Features.Database;
using Konsul.Mesh.Server.Features.Diagnostics.Explain;
using Konsul.Mesh.Server.Features.Diagnostics.Findings;
using Konsul.Mesh.Server.Features.Federation;
using Konsul.Mesh.Server.Features.Login;
using Konsul.Mesh.Server.Features.Traffic;
using Konsul.Mesh.State.Authority;
using Konsul.Mesh.State.Rollouts;

namespace Konsul.Mesh.Server.Features.Diagnostics;

/// <summary><c>/v1/mesh/check</c> and <c>/v1/mesh/explain</c>. Both work from this server's state when there is no leader.</summary>
internal sealed class DiagnosticsEndpoints(
    ReplicatedState state, StatusCollector statuses, TrafficStore traffic, DatacenterLinks links, DiscoveryService discovery, CaSettings ca,
    ClusterSecurity security, Func<CancellationToken, Task<ClusterHealth>> health, ProviderHealth providers, DatabaseProbe databases,
    Func<Rollout, RequestAccess, RolloutReport> reportOf, TimeProvider time) : IEndpoints
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan RecentWindow = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan CallsWindow = TimeSpan.FromMinutes(10);

    public IEnumerable<ApiRoute> Routes =>
    [
        new ApiRoute(DiagnosisRoutes.Check.Path) { ServesWhileStarting = true, AllNamespaces = true }.Get(RouteRule.Filtered, CheckAsync),
        new ApiRoute(DiagnosisRoutes.Explain.Path) { Namespaced = true }.Get(RouteRule.Handler, ExplainAsync),
    ];

    private IEnumerable<Finding> StateSize(MeshFacts facts)
    {
        var (quota, server) = state.Quota!.Smallest();
        return new QuotaFindings(facts.View.Usage, facts.Sees).All(quota, server).Select(finding => finding.About(facts.Datacenter));
    }

    private async Task CheckAsync(ApiContext context)
    {
        var hasLeader = await HasLeaderAsync(context);
        var facts = await FactsAsync(context, source: null, destination: "");
        var isScoped = context.Query.Has("ns") || context.Http.Request.Headers.ContainsKey("X-Consul-Namespace");
        var cluster = new ClusterChecks(facts);
        var services = new ServiceChecks(facts, Includes);
        var config = new ConfigChecks(facts, Includes);
        var calls = new CallChecks(facts, traffic.Snapshot(CallsWindow), Includes);
        var components = new ComponentChecks(facts);
        await ResolveAsync(facts, services.Upstreams.Select(u => u.Path).Concat(calls.Paths), context.Aborted);

        var isOperator = context.Access.Allows(AclResource.Operator, AclAccess.Read, "");

        // A server that is stalled cannot confirm a read, but the others may well have a leader.
        hasLeader |= StorageFindings.Explains(facts.Servers[0]) && state.Log.Status.Leader.Length > 0;
        var servers = isOperator && hasLeader ? await health(context.Aborted) : null;
        var readsAny = context.Sees.WholeCatalog || facts.View.Catalog.ServiceNames.Any(s => s != Names.ServerService && Includes(s));
        var leafTtl = LeafLifetime(facts.View.Ca);
        var platforms = new PlatformChecks(StoredPlatformReport.All(facts.View), facts.Now, IncludesNamespace);
        var probed = await Task.WhenAll(AuthMethodChecksAsync(context, facts), DatabaseChecksAsync(context, facts));
        CheckResult[] results =
        [
            new("cluster", "quorum", "There is a leader, and every server is healthy", Operator(() => cluster.Quorum(servers))),
            new("cluster", "server-storage", "The servers' disks respond and have room", Operator(cluster.Storage)),
            new("cluster", "state-size", "The state is well below its quota", Operator(() => StateSize(facts))),
            new("cluster", "server-load", "No server sheds load", Operator(cluster.Load)),
            new("cluster", "server-versions", "The servers run one version", Operator(cluster.Versions)),
            new("cluster", "server-clocks", "The servers' clocks agree", Operator(cluster.Clocks)),
            new("cluster", "security", "No server is open to other hosts, or has weaker options than the cluster",
                Operator(() => SecurityFindings.Of(facts.View, security.Current))),
            new("cluster", "ca", "The CA and the servers have valid certificates", Operator(() => cluster.Authority(ca))),
            new("cluster", "datacenters", "Other datacenters respond", Operator(() => cluster.Datacenters(links))),
            new("cluster", "peerings", "Peerings are active", Run(
                context.Access.Allows(AclResource.Peering, AclAccess.Read, ""), "This token lacks peering:read.",
                () => new PeeringFindings(facts).All(entry => ConfigPermissions.Sees(context.Access, entry)))),
            new("cluster", "components", "No server, agent, controller or proxy reports a lasting fault", Either(() =>
            [
                .. components.OfProxies(Includes),
                .. isOperator ? components.OfServersAndAgents().Concat(platforms.Reported(PlatformCheck.Components)) : [],
            ])),
            .. probed.SelectMany(checks => checks),
            .. LeaseChecks(context.Access, facts),
            .. AclPolicyChecks(context.Access, facts),
            new("proxies", "proxy-connections", "Every registered proxy is connected", Catalog(services.Connected)),
            new("proxies", "refusals", "The servers refuse no proxy or agent", Either(() => facts.Refusals.All(Includes, isOperator))),
            new("proxies", "proxy-sync", "Proxies have accepted their configuration", Catalog(services.InSync)),
            new("proxies", "proxy-settings", "Proxies can use all their settings", Catalog(services.Settings)),
            new("proxies", "proxy-versions", "Proxies run this server's version",
                Catalog(() => services.Versions(ServerOptions.ProgramVersion))),
            new("proxies", "proxy-clocks", "The proxies' clocks agree with the servers'", Catalog(services.Clocks)),
            new("proxies", "proxy-certificates", "Proxies renew their certificates", Catalog(() => services.Certificates(leafTtl))),
            new("proxies", "proxy-memory", "Proxies have enough memory for their calls", Catalog(services.Memory)),
            new("proxies", "redis", "Proxies that share rate limits reach Redis", Catalog(services.Redis)),
            new("services", "calls", "Calls between services succeed", Catalog(calls.All)),
            new("services", "health", "Instances pass their health checks", Catalog(services.Health)),
            .. DeploymentChecks(facts, Includes),
            new("services", "upstreams", "Every upstream has an endpoint",
                Catalog(() => services.Endpoints().Concat(new PeeringFindings(facts).EmptyExports(Includes)))),
            new("services", "access", "No upstream lacks an intention", Catalog(services.Access)),
            new("services", "protocols", "Callers speak the protocol that their upstreams declare", Catalog(services.Protocols)),
            new("services", "gateways", "Gateways are running and configured", Catalog(config.Gateways)),
            new("config", "intentions", "Intentions name registered services and have an effect",
                Catalog(() => config.Intentions().Concat(config.OpenAllowLists()))),
            new("config", "config-entries", "Config entries name registered services and can apply",
                Catalog(() => config.Entries(entry => ConfigPermissions.Sees(context.Access, entry)))),
            new("config", "protections", "No recent write has removed a protective setting",
                Catalog(new ProtectionFindings(facts, context.Access, Includes).Removed)),
            .. KubernetesChecks(platforms, Operator),
        ];
        var checks = Array.ConvertAll(results, r => DiagnosisResponse.Check(r.Category, r.Id, r.Description, r.Findings));
        var report = new MeshCheckReport { Success = checks.All(check => check.Status != DiagnosisStatus.Error), Checks = checks };
        await context.JsonAsync(report, MeshJson.Default.MeshCheckReport);

        bool Includes(string service) =>
            (!isScoped || context.Includes(QualifiedName.NamespaceOf(service))) && context.Sees.Service(service);

        bool IncludesNamespace(string ns) => (!isScoped || context.Includes(ns)) && context.Sees.Note(context.Sees.WholeNamespace(ns));

        List<Finding> Operator(Func<IEnumerable<Finding>> check) => Run(isOperator, "This token lacks operator:read.", check);

        List<Finding> Catalog(Func<IEnumerable<Finding>> check) => Run(readsAny, "This token may read no service.", check);

        List<Finding> Either(Func<IEnumerable<Finding>> check) => isOperator ? Operator(check) : Catalog(check);
    }

    /// <summary>Left out for a token without acl:read: as a skipped check it would fail --strict for an operator's token.</summary>
    private async Task<CheckResult[]> AuthMethodChecksAsync(ApiContext context, MeshFacts facts)
    {
        if (!context.Access.Allows(AclResource.Acl, AclAccess.Read, "") || !facts.View.Acl.AuthMethods.Any())
            return [];
        var findings = await new AuthMethodChecks(facts, providers).AllAsync(context.Aborted);
        return [new("cluster", "auth-methods", "Auth methods reach their providers, and their rules name mapped claims", findings)];
    }

    /// <summary>Left out, like that of auth methods, unless the token may read the connections.</summary>
    private async Task<CheckResult[]> DatabaseChecksAsync(ApiContext context, MeshFacts facts)
    {
        var readsConnections = context.Access.Caller.Authorizer.AllowsPrefix(AclResource.Database, AclAccess.Write, "");
        if (!readsConnections || !DatabaseStore.Connections.Ids(facts.View).Any())
            return [];
        var findings = await DatabaseFindings.OfAsync(facts, databases, context.Aborted);
        return [new("cluster", "database-connections", "The databases for dynamic credentials respond", findings)];
    }

    /// <summary>Left out, like that of auth methods, unless the token may list a lease.</summary>
    private static CheckResult[] LeaseChecks(RequestAccess access, MeshFacts facts) =>
        LeaseFindings.Of(facts, role => access.Allows(AclResource.Database, AclAccess.Write, role)) is { } findings
            ? [new("cluster", "database-leases", "Database users are dropped when their leases end", findings)]
            : [];

    /// <summary>Left out, like that of auth methods, unless the token may read the policies.</summary>
    private static CheckResult[] AclPolicyChecks(RequestAccess access, MeshFacts facts) =>
        access.IsChecked && access.Allows(AclResource.Acl, AclAccess.Read, "")
            ? [new("cluster", "acl-policies", "ACL policies have their rules", Sorted(PolicyChecks.Of(facts.View.Acl.Policies)))]
            : [];

    /// <summary>Left out unless a service that the token may read asks for a guard.</summary>
    private CheckResult[] DeploymentChecks(MeshFacts facts, Func<string, bool> includes)
    {
        if (!facts.Deployments.HasGuarded(includes))
            return [];
        var findings = Sorted(facts.Deployments.All(includes));
        return [new("services", "deployments", "No guarded version is rejected or stuck", findings)];
    }

    /// <summary>No leaf outlasts the active root.</summary>
    private TimeSpan LeafLifetime(CaTable? authority)
    {
        var configured = ca.With(authority?.Config).LeafTtl;
        if (authority is null)
            return configured;
        var root = RootDescription.FromDer(authority.Active.Certificate.Span);
        var rootLifetime = root.NotAfter - root.NotBefore;
        return rootLifetime < configured ? rootLifetime : configured;
    }

    /// <summary>A check that no controller has run is left out: as a skipped one it would fail --strict on every mesh of VMs.</summary>
    private static IEnumerable<CheckResult> KubernetesChecks(PlatformChecks platforms, Func<Func<IEnumerable<Finding>>, List<Finding>> run)
    {
        if (platforms.HasClusters)
            yield return new("kubernetes", "kubernetes-controller", "Each cluster's controller reports", run(platforms.Controllers));
        if (!platforms.HasCurrentReports)
            yield break;

        yield return Reported(PlatformCheck.Webhooks, "The API server reaches the webhooks");
        yield return Reported(PlatformCheck.Admission, "The platform admits the mesh's pods");
        yield return Reported(PlatformCheck.Network, "The pod network lets sidecars see Service addresses");
        yield return Reported(PlatformCheck.Gateways, "Every listener of a Gateway serves");
        yield return Reported(PlatformCheck.Resources, "No custom resource has stalled");
        yield return Reported(PlatformCheck.Guards, "Every guarded Deployment keeps its old pods until a verdict");

        CheckResult Reported(string id, string description) => new("kubernetes", id, description, run(() => platforms.Reported(id)));
    }

    private static List<Finding> Run(bool isAllowed, string refusal, Func<IEnumerable<Finding>> check) =>
        isAllowed ? Sorted(check()) : [Finding.Skipped(refusal)];

    private static List<Finding> Sorted(IEnumerable<Finding> findings) =>
    [
        .. findings.DistinctBy(f => (f.Subject, f.Message)).OrderByDescending(f => f.Status).ThenBy(f => f.Subject, StringComparer.Ordinal),
    ];

    private async Task ExplainAsync(ApiContext context)
    {
        var external = ExternalHost.Parse(context.Query.Value("destination"));
        var source = Required("source");
        var destination = external is var (host, port) ? ExternalHost.Authority(host, port) : Required("destination");
        if (!PeeredName.IsPeered(source))
            context.Access.Require(AclResource.Service, AclAccess.Read, source);
        else if (external is null && !PeeredName.IsPeered(destination))
            context.Access.Require(AclResource.Peering, AclAccess.Read, "");
        else
            throw ApiException.BadRequest("A peer can call only this mesh's own services");
        if (external is null) context.Access.Require(AclResource.Service, AclAccess.Read, PeeredName.ServiceOf(destination));
        await HasLeaderAsync(context);
        var query = CallQuery.Read(context.Query, state.View);
        var facts = await FactsAsync(context, source, external is null ? destination : "");
        var call = new CallExplainer(facts, source, destination, query);
        await ResolveAsync(facts, [call.Path], context.Aborted);
        string[] reached = [destination, .. call.Path.Clusters.Select(c => c.PeeredService)];
        var steps = call.Explain(traffic.Snapshot(TimeSpan.FromMinutes(1), about: [source, .. reached])).ToList();
        var causes = WithCauses(steps[^1].Result, facts, context.Access, facts.Aliases.Resolve(source, facts.Sees), reached, call.Request);

        // The endpoints step gives a rejected version's evidence too.
        var alreadySaid = steps.SkipLast(1).SelectMany(step => step.Result.Details);
        steps[^1] = (steps[^1].Name, causes with { Details = [.. causes.Details.Except(alreadySaid)] });
        var failed = steps.Where(s => s.Result.Status == Outcome.Error).Select(s => s.Name).FirstOrDefault();
        var explanation = new CallExplanation
        {
            Source = source,
            Destination = destination,
            Exact = query.IsExact,
            Success = failed is null,
            FailedStep = failed,
            Steps = steps.ConvertAll(step => DiagnosisResponse.Step(step.Name, step.Result)),
        };
        await context.JsonAsync(explanation, MeshJson.Default.CallExplanation);

        string Required(string parameter) =>
            TrafficQuery.Service(context, parameter) ?? throw ApiException.BadRequest($"Missing {parameter}: name a service");
    }

    /// <summary>Adds the held version or the config changes that the failures of real calls point at.</summary>
    private Finding WithCauses(
        Finding calls, MeshFacts facts, RequestAccess access, string source, string[] reached, SimulatedRequest? request)
    {
        var lastHour = traffic.Snapshot(TimeSpan.FromHours(1), about: [source]);
        var blame = VersionBlame.Find(facts, lastHour, source, reached);
        var explained = blame?.Explain(calls) ?? calls;
        if (blame is { ExplainsAll: true })
            return explained;

        var changes = new ChangeFindings(facts, access, lastHour, security.AllowsCallsByDefault, links.PrimaryName is null);
        return explained with { Details = [.. explained.Details, .. changes.Preceding(source, reached, request)] };
    }

    /// <summary>Also catches up with the leader, so that a write just before the request counts.</summary>
    private async Task<bool> HasLeaderAsync(ApiContext context)
    {
        using var deadline = new Deadline(Timeout, time, context.Aborted);
        try
        {
            await state.BarrierAsync(deadline.Token);
            return true;
        }
        catch (Exception e) when (e is ApiException or OperationCanceledException && !context.Aborted.IsCancellationRequested)
        {
            return false;
        }
    }

    /// <param name="source">The only service whose calls are needed; null for all.</param>
    private async Task<MeshFacts> FactsAsync(ApiContext context, string? source, string destination)
    {
        var servers = await statuses.CollectAsync(destination, context.Aborted);
        var view = state.View;
        return new MeshFacts(view, new UpstreamResolver(view, discovery.Options), servers, traffic, context.Sees)
        {
            Datacenter = discovery.Options.Datacenter,
            Now = time.GetUtcNow(),
            ReportOfRollout = rollout => reportOf(rollout, context.Access),
            RecentTraffic = new(() => traffic.Snapshot(RecentWindow, about: source is null ? null : [source])),
        };
    }

    /// <summary>Fetches what the paths need from other datacenters, which this server may not be following yet.</summary>
    private async Task ResolveAsync(MeshFacts facts, IEnumerable<UpstreamPath> paths, CancellationToken cancellation)
    {
        var needs = paths.SelectMany(p => p.Clusters).SelectMany(facts.Resolver.Needs)
            .Where(s => links.Directory.Find(s.Datacenter) is { IsReachable: true }).ToHashSet();
        using var following = links.Services.Follow(needs);
        var started = time.GetTimestamp();
        while (!needs.All(links.Services.View.Services.ContainsKey) && time.GetElapsedTime(started) < Timeout)
            await Task.Delay(TimeSpan.FromMilliseconds(20), time, cancellation);
        facts.Remote = links.Services.View;
    }

    private sealed record CheckResult(string Category, string Id, string Description, List<Finding> Findings);
}
