using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Contracts;
using Konsul.Mesh.Contracts.Diagnosis;
using Konsul.Mesh.Contracts.Rollouts;
using Konsul.Mesh.Contracts.Routes;
using Konsul.Mesh.Discovery;
using Konsul.Mesh.Discovery.Diagnosis;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Model.Egress;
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
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    public IEnumerable<ApiRoute> Routes =>
    [
        new ApiRoute(DiagnosisRoutes.Check.Path) { ServesWhileStarting = true, AllNamespaces = true }.Get(RouteRule.Filtered, CheckAsync),
        new ApiRoute(DiagnosisRoutes.Explain.Path) { Namespaced = true }.Get(RouteRule.Handler, ExplainAsync),
    ];

    private async Task CheckAsync(ApiContext context)
    {
        var hasLeader = await HasLeaderAsync(context);
        var facts = await FactsAsync(context, source: null, destination: "");
        var run = new CheckRun(facts, context, traffic.Snapshot(CallsWindow))
        {
            Quota = state.Quota!.Smallest(),
            Security = security.Current,
            Ca = ca,
            Links = links,
        };
        await ResolveAsync(facts, run.Services.Upstreams.Select(u => u.Path).Concat(run.Calls.Paths), context.Aborted);

        // A server that is stalled cannot confirm a read, but the others may well have a leader.
        hasLeader |= StorageFindings.Explains(facts.Servers[0]) && state.Log.Status.Leader.Length > 0;
        run.Servers = run.IsOperator && hasLeader ? await health(context.Aborted) : null;
        await run.ProbeAsync(providers, databases);

        var checks = CheckTable.All.Where(check => check.Applies(run)).Select(check => check.Run(run)).ToArray();
        var report = new MeshCheckReport { Success = checks.All(check => check.Status != DiagnosisStatus.Error), Checks = checks };
        await context.JsonAsync(report, MeshJson.Default.MeshCheckReport);
    }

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

    /// <summary>Adds the slow dependency, the held version or the config changes that real calls point at.</summary>
    private Finding WithCauses(
        Finding calls, MeshFacts facts, RequestAccess access, string source, string[] reached, SimulatedRequest? request)
    {
        var lastHour = traffic.Snapshot(Hour, about: [source]);
        var slow = new SlowCalls(facts, service => (service == source ? lastHour : traffic.Snapshot(Hour, about: [service])).AllSeries);
        calls = slow.WithCause(calls, source, reached);
        var blame = VersionBlame.Find(facts, lastHour, source, reached);
        var explained = blame?.Explain(calls) ?? calls;
        if (blame is { ExplainsAll: true } || slow.HasSlowDependency(source, reached))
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
}
