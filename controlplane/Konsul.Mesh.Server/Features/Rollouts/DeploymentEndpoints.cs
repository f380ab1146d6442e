using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Contracts;
using Konsul.Mesh.Contracts.Rollouts;
using Konsul.Mesh.Contracts.Routes;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Server.Composition;
using Konsul.Mesh.Server.Features.Traffic;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Rollouts;

namespace Konsul.Mesh.Server.Features.Rollouts;

/// <summary>The guarded versions of this datacenter. A token needs service:read to list one, and service:write to decide it.</summary>
internal sealed class DeploymentEndpoints(ServerContext server, RegisteredVersions registered, ProgressCache progress) : IEndpoints
{
    public IEnumerable<ApiRoute> Routes =>
    [
        new ApiRoute(RolloutRoutes.Versions.Path) { AllNamespaces = true }
            .Get(RouteRule.Filtered, ListAsync).Post(RouteRule.Handler, DecideAsync),
    ];

    /// <summary>Promotes or aborts a deployment's rollout, as the request's action says.</summary>
    /// <param name="rollout">A running one, or one that has yet to be stored.</param>
    public async Task EndAsync(ApiContext context, Rollout rollout)
    {
        var (plan, now) = (rollout.Deployment!, server.Time.GetUtcNow());
        foreach (var service in plan.Services.Add(plan.Service))
            context.Access.Require(AclResource.Service, AclAccess.Write, service);
        var action = context.Query.Value("action");
        if (action is not ("abort" or "promote"))
            throw TrafficQuery.Invalid("action", action, "must be abort or promote");
        if (!rollout.IsRunning)
            throw new ApiException(409, $"The rollout {rollout.Id} has ended: {rollout.Status.ToString().ToLowerInvariant()}.");

        var ended = action == "abort"
            ? DeploymentSteps.Reject(rollout, RolloutStatus.Aborted, "Aborted on request.", now)
            : rollout.Ended(RolloutStatus.Promoted, "Promoted on request.", now);
        ended = ended with { Stamp = context.Access.Attribute(ended.Stamp) };
        await server.State.ProposeAsync(new SetDeployment { Rollout = ended }, context.Aborted);
        await context.JsonAsync(ReportOf(context, ended), MeshJson.Default.RolloutReport);
    }

    private static string StateOf(StateView view, string service, string version) => view.Rollouts.VersionsOf(service) switch
    {
        var verdicts when verdicts.Released.Contains(version) => VersionState.Released,
        var verdicts when verdicts.Rejected.Contains(version) => VersionState.Rejected,
        _ => view.Rollouts.TrialOf(service, version) is null ? VersionState.Waiting : VersionState.Trial,
    };

    /// <summary>The rollouts of each version, with the latest last.</summary>
    private static ILookup<(string Service, string Version), Rollout> RolloutsByVersion(StateView view) => view.Rollouts.All
        .Where(rollout => rollout.Deployment is not null)
        .OrderBy(rollout => rollout.ModifyIndex)
        .ToLookup(rollout => (rollout.Deployment!.Service, rollout.Deployment.Version));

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
        var remembered = view.Rollouts.AllVersions.SelectMany(all => all.Released.Select(version => (all.Service, Version: version)));
        var latest = RolloutsByVersion(view);

        List<GuardedVersion> versions = [];
        foreach (var key in remembered.Union(present.Keys).Where(IsWanted).OrderBy(key => key.Service, StringComparer.Ordinal))
        {
            var rollout = latest[key].LastOrDefault();
            versions.Add(new GuardedVersion
            {
                Service = key.Service,
                Version = key.Version,
                State = StateOf(view, key.Service, key.Version),
                Instances = present.GetValueOrDefault(key)?.Instances ?? 0,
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

        bool Sees(string other) => context.Access.Sees.Service(other);
    }

    private async Task DecideAsync(ApiContext context)
    {
        var service = ServiceIn(context) ?? throw ApiException.BadRequest("The parameter service is required");
        var name = context.Query.Value("version") is { Length: > 0 } given
            ? given
            : throw ApiException.BadRequest("The parameter version is required");
        context.Access.Require(AclResource.Service, AclAccess.Write, service);
        await server.State.BarrierAsync(context.Aborted);

        var view = server.State.View;
        if (view.Rollouts.TrialOf(service, name) is { } trial)
        {
            await EndAsync(context, trial);
            return;
        }

        // The rollout that rejected it has the evidence, and stays its latest.
        if (context.Query.Value("action") == "abort" && StateOf(view, service, name) == VersionState.Rejected
            && RolloutsByVersion(view)[(service, name)].LastOrDefault() is { IsRestored: true } rejection)
        {
            await context.JsonAsync(ReportOf(context, rejection), MeshJson.Default.RolloutReport);
            return;
        }

        var version = registered.Of(view.Catalog).Find(version => version.Service == service && version.Name == name)
            ?? throw ApiException.NotFound($"{service} has no guarded instance of that version");
        await EndAsync(context, DeploymentSteps.Begin(version, version.Duration, server.Time.GetUtcNow()));
    }

    private RolloutReport ReportOf(ApiContext context, Rollout rollout) =>
        new RolloutResponse(rollout, context.Access, server.Datacenter, server.Time.GetUtcNow()).ToReport();
}
