using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Contracts;
using Konsul.Mesh.Contracts.Rollouts;
using Konsul.Mesh.Contracts.Routes;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Server.Composition;
using Konsul.Mesh.Server.Features.Traffic;
using Konsul.Mesh.Server.Features.Versions;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.Rollouts;

namespace Konsul.Mesh.Server.Features.Rollouts;

/// <summary>The guarded versions of this datacenter. A token needs service:read to list one, and service:write to decide it.</summary>
internal sealed class DeploymentEndpoints(
    ServerContext server, RegisteredVersions registered, TrialPlanner planner, ProgressCache progress, TrafficStore traffic) : IEndpoints
{
    private const int MaxAttempts = 3;

    public IEnumerable<ApiRoute> Routes =>
    [
        new ApiRoute(RolloutRoutes.Versions.Path) { AllNamespaces = true }
            .Get(RouteRule.Filtered, ListAsync).Post(RouteRule.Handler, DecideAsync),
    ];

    /// <summary>Promotes or aborts a trial, as the request's action says.</summary>
    public async Task EndAsync(ApiContext context, Trial trial)
    {
        var ended = Ended(context, trial);
        await server.State.ProposeAsync(ended.ToCommand(), context.Aborted);
        await RespondAsync(context, ended);
    }

    private static string StateOf(StateView view, string service, string version) => view.Rollouts.VerdictOn(service, version) switch
    {
        VersionVerdict.Released => VersionState.Released,
        _ when view.Rollouts.TrialOf(service, version) is not null => VersionState.Trial,
        VersionVerdict.Rejected => VersionState.Rejected,
        _ => VersionState.Waiting,
    };

    /// <summary>The trials of each version, with the latest last.</summary>
    private static ILookup<(string Service, string Version), Trial> TrialsByVersion(StateView view) =>
        view.Rollouts.Trials.OrderBy(trial => trial.Stored.ModifyIndex).ToLookup(trial => (trial.Plan.Service, trial.Plan.Version));

    private static void RequireWrite(ApiContext context, DeploymentPlan plan)
    {
        foreach (var service in plan.Services.Add(plan.Service))
            context.Access.Require(AclResource.Service, AclAccess.Write, service);
    }

    private static Trial Attributed(ApiContext context, Trial trial) =>
        trial.With(trial.Stored with { Stamp = context.Access.Attribute(trial.Stored.Stamp) });

    private static string? ServiceIn(ApiContext context) => context.Query.Value("service") switch
    {
        null or "" => null,
        var name when QualifiedName.Check(name) is { } reason => throw TrafficQuery.Invalid("service", name, reason),
        var name => QualifiedName.Resolve(context.SingleNamespace, name),
    };

    private async Task ListAsync(ApiContext context)
    {
        var view = await server.Queries.ViewAsync(context);
        var (service, name) = (ServiceIn(context), context.Query.Value("version"));
        var present = registered.Of(view.Catalog).ToDictionary(version => (version.Service, Version: version.Name));
        var remembered =
            from verdicts in view.Rollouts.AllVersions
            from version in verdicts.Released.Concat(verdicts.Rejected)
            select (verdicts.Service, Version: version);
        var latest = TrialsByVersion(view);

        List<GuardedVersion> versions = [];
        foreach (var key in remembered.Union(present.Keys).Where(IsWanted).OrderBy(key => key.Service, StringComparer.Ordinal))
        {
            var rollout = latest[key].LastOrDefault()?.Stored;
            versions.Add(new GuardedVersion
            {
                Service = key.Service,
                Version = key.Version,
                State = StateOf(view, key.Service, key.Version),
                Instances = present.GetValueOrDefault(key)?.Instances ?? 0,
                LastResort = present.GetValueOrDefault(key)?.IsLastResort(view.Rollouts, HaveHeldCalls) ?? false,
                Rollout = rollout is null ? null : ReportOf(context, await progress.WithEvidenceAsync(rollout, context.Aborted)),
            });
        }

        await context.JsonAsync(versions, MeshJson.Default.IReadOnlyListGuardedVersion);

        bool IsWanted((string Service, string Version) key)
        {
            var isNamed = service is null
                ? context.Includes(QualifiedName.NamespaceOf(key.Service))
                : key.Service == service || (present.GetValueOrDefault(key)?.Services.Contains(service) == true && Sees(service));
            return isNamed && (string.IsNullOrEmpty(name) || key.Version == name) && Sees(key.Service);
        }

        bool HaveHeldCalls(IReadOnlyCollection<string> services) => HeldCalls.AreIn(traffic, services);

        bool Sees(string other) => context.Access.Sees.Service(other);
    }

    private async Task DecideAsync(ApiContext context)
    {
        var service = ServiceIn(context) ?? throw ApiException.BadRequest("The parameter service is required");
        var name = context.Query.Value("version") is { Length: > 0 } given
            ? given
            : throw ApiException.BadRequest("The parameter version is required");
        context.Access.Require(AclResource.Service, AclAccess.Write, service);
        var action = context.Query.Value("action");
        if (action is not ("abort" or "promote" or "retry"))
            throw TrafficQuery.Invalid("action", action, "must be abort, promote or retry");

        // The leader may begin or end the version's trial between the read and the write.
        for (var attempt = 1; ; attempt++)
        {
            await server.State.BarrierAsync(context.Aborted);
            var view = server.State.View;

            // The trial that rejected it has the evidence, and stays its latest.
            if (action == "abort" && StateOf(view, service, name) == VersionState.Rejected
                && TrialsByVersion(view)[(service, name)].LastOrDefault() is { Verdict: TrialVerdict.Rejected } rejection)
            {
                await RespondAsync(context, rejection);
                return;
            }

            var trial = action == "retry"
                ? await PlanRetryAsync(context, view, service, name)
                : Ended(context, view.Rollouts.TrialOf(service, name) ?? Begin(view, service, name));
            var result = await server.State.TryProposeAsync(trial.ToCommand(), context.Aborted);
            if (result.Success)
            {
                await RespondAsync(context, trial);
                return;
            }

            if (result.Failure != ApplyFailure.Conflict || attempt == MaxAttempts)
                throw ReplicatedState.Refused(result);
        }
    }

    /// <param name="trial">A running one, or one that has yet to be stored.</param>
    private Trial Ended(ApiContext context, Trial trial)
    {
        RequireWrite(context, trial.Plan);
        TrialVerdict verdict = context.Query.Value("action") switch
        {
            "abort" => new TrialVerdict.Rejected("Aborted on request.", RejectionCause.Request),
            "promote" => new TrialVerdict.Released("Promoted on request.", HasPassed: false),
            var other => throw TrafficQuery.Invalid("action", other, "must be abort or promote"),
        };
        if (!trial.IsRunning)
            throw new ApiException(409, $"The rollout {trial.Id} has ended: {trial.Stored.Status.ToString().ToLowerInvariant()}.");

        return Attributed(context, trial.End(verdict, server.Time.GetUtcNow()));
    }

    /// <summary>A rejected version can be decided without instances, so that it is released before it is deployed again.</summary>
    private Trial Begin(StateView view, string service, string name)
    {
        if (Find(view, service, name) is { } version)
            return planner.Begin(view, version);

        return view.Rollouts.VerdictOn(service, name) == VersionVerdict.Rejected
            ? planner.Begin(new DeploymentPlan(service, name, [service], []), GuardedVersions.DefaultDuration)
            : throw ApiException.NotFound($"{service} has no guarded instance of that version");
    }

    private async Task<Trial> PlanRetryAsync(ApiContext context, StateView view, string service, string name)
    {
        if (StateOf(view, service, name) != VersionState.Rejected)
            throw new ApiException(409, $"That version of {service} is not rejected, so there is nothing to retry.");
        if (Find(view, service, name) is not { IsHeld: true } version)
            throw new ApiException(409, $"That version of {service} has no ready instance. Deploy it again, and then retry it.");

        RequireWrite(context, version.PlanIn(view.Rollouts));
        if (TrialPlanner.HasOverlappingTrial(view, version))
            throw new ApiException(409, $"Another version of {service} is on trial. Wait for its verdict, or abort it.");

        var trial = await planner.PlanAsync(view, version, context.Aborted) ?? throw new ApiException(429, "Too many trials are running.");
        return Attributed(context, trial.With(trial.Plan with { IsRetry = true }));
    }

    private RegisteredVersion? Find(StateView view, string service, string name) =>
        registered.Of(view.Catalog).Find(version => version.Service == service && version.Name == name);

    private Task RespondAsync(ApiContext context, Trial trial) =>
        context.JsonAsync(ReportOf(context, trial.Stored), MeshJson.Default.RolloutReport);

    private RolloutReport ReportOf(ApiContext context, Rollout rollout) =>
        new RolloutResponse(rollout, context.Access, server.Datacenter, server.Time.GetUtcNow()).ToReport();
}
