using System.Collections.Concurrent;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Versioning;
using Konsul.Mesh.Server.Composition;
using Konsul.Mesh.Server.Features.Versions;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Rollouts;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Features.Rollouts;

/// <summary>Starts and ends the trials of guarded versions on the leader, and lifts the holds of those that are released.</summary>
/// <remarks>
/// A held instance in the catalog starts a trial, and of the versions that share calls the newest gets it. The absence of other instances
/// decides nothing here: a held version then serves as the last resort (see <see cref="LastVersion"/>).
/// </remarks>
internal sealed class DeploymentSupervisor(ServerContext server, RegisteredVersions registered, TrialPlanner planner, RolloutJudge judge)
{
    private readonly ILogger _log = server.Logger<DeploymentSupervisor>();

    /// <summary>By the ID of a running trial.</summary>
    private readonly ConcurrentDictionary<string, HealthHistory> _health = [];

    private DateTimeOffset Now => server.Time.GetUtcNow();

    /// <param name="tenure">For how long this server has been the leader.</param>
    public async Task RunOnceAsync(TimeSpan tenure, CancellationToken cancellation)
    {
        var view = server.State.View;
        foreach (var id in _health.Keys.Where(id => tenure == TimeSpan.Zero || view.Rollouts.Find(id) is not { IsRunning: true }))
            _health.TryRemove(id, out _);

        var versions = registered.Of(view.Catalog);
        await EndWithoutInstancesAsync(view, versions, cancellation);
        var unreleased = versions.FindAll(version => version.VerdictIn(view.Rollouts) != VersionVerdict.Released);
        await Task.WhenAll(unreleased.Select(async version =>
        {
            if (await DecideAsync(view, version, unreleased, tenure, cancellation) is { } trial)
                await StoreAsync(trial, cancellation);
        }));
        await LiftHoldsAsync(versions, cancellation);
    }

    /// <returns>The trial to store; null if nothing changes.</returns>
    private async Task<Trial?> DecideAsync(
        StateView view, RegisteredVersion version, List<RegisteredVersion> unreleased, TimeSpan tenure, CancellationToken cancellation)
    {
        var trial = view.Rollouts.TrialOf(version.Service, version.Name);
        if (IsUndecided(version) && version.IsServing)
        {
            var reason = $"{version.Name} was not held, because no other version was serving.";
            return (trial ?? planner.Begin(view, version)).End(new TrialVerdict.Released(reason, HasPassed: false), Now);
        }

        var hasNewer = unreleased.Exists(
            other => other.Since > version.Since && IsUndecided(other) && other.IsHeld && other.SharesCallsWith(version));
        if (trial is not null)
        {
            return hasNewer
                ? Postpone(trial, "A newer version has taken its place.")
                : await JudgeAsync(trial, version, tenure, cancellation);
        }

        var mayStart = IsUndecided(version) && version.IsHeld && !hasNewer && !TrialPlanner.HasOverlappingTrial(view, version);
        if (!mayStart || await planner.PlanAsync(view, version, cancellation) is not { } planned)
            return null;

        ObserveHealth(planned, version, tenure);
        return planned;

        bool IsUndecided(RegisteredVersion any) => any.VerdictIn(view.Rollouts) == VersionVerdict.None;
    }

    private async Task<Trial?> JudgeAsync(Trial trial, RegisteredVersion version, TimeSpan tenure, CancellationToken cancellation)
    {
        if (judge.IsOverdue(trial.Stored))
            return Postpone(trial, "The servers could not watch it in time, so it gets a new trial.");

        var facts = new TrialFacts(
            ObserveHealth(trial, version, tenure),
            version.TrialShare,
            MustPass: trial.Plan.IsRetry || version.HoldsUnjudged,
            MayWiden: server.State.Features.IsEnabled(ServerFeatures.TrialEvidence));
        var watched = judge.Watched(trial.Stored, tenure);
        return TrialSteps.Next(trial, await judge.AssessAsync(trial.Stored, cancellation), facts, watched, Now);
    }

    private HealthEvidence ObserveHealth(Trial trial, RegisteredVersion version, TimeSpan tenure) =>
        _health.GetOrAdd(trial.Id, _ => new()).Observe(version, tenure);

    private Trial Postpone(Trial trial, string reason) => trial.End(new TrialVerdict.Postponed(reason), Now);

    /// <summary>Ends the trials of versions that were rolled back or replaced.</summary>
    private async Task EndWithoutInstancesAsync(StateView view, List<RegisteredVersion> versions, CancellationToken cancellation)
    {
        var present = versions.Select(version => (version.Service, version.Name)).ToHashSet();
        foreach (var trial in view.Rollouts.Trials.Where(trial => trial.IsRunning))
        {
            if (!present.Contains((trial.Plan.Service, trial.Plan.Version)))
                await StoreAsync(Postpone(trial, $"{trial.Plan.Version} has no instances left."), cancellation);
        }
    }

    /// <summary>Removes the checks that registration added. A pod's check is the controller's, and follows its readiness gate.</summary>
    private async Task LiftHoldsAsync(List<RegisteredVersion> versions, CancellationToken cancellation)
    {
        var view = server.State.View;
        var holds =
            from version in versions
            where version.VerdictIn(view.Rollouts) == VersionVerdict.Released
            from node in version.Records.Select(record => record.Node).Distinct()
            from check in view.Catalog.Checks(node)
            where check.IsHold() && !KubernetesCatalog.IsPod(view.Catalog.Node(node)) && IsOf(version, check)
            group check.CheckId by node;
        foreach (var node in holds.ToList())
            await server.State.TryProposeAsync(new Deregister { Node = node.Key, CheckIds = [.. node] }, cancellation);

        bool IsOf(RegisteredVersion version, HealthCheck check) => view.Catalog.Instance(check.Node, check.ServiceId) is { } instance
            && instance.Version() == version.Name && (instance.Proxy?.DestinationServiceName ?? instance.QualifiedName) == version.Service;
    }

    private async Task StoreAsync(Trial trial, CancellationToken cancellation)
    {
        if (await server.State.TryProposeAsync(trial.ToCommand(), cancellation) is not { Success: true })
            return;

        _log.Log(
            trial.Verdict is TrialVerdict.Rejected or TrialVerdict.Unjudged ? LogLevel.Warning : LogLevel.Information,
            "Rollout {Id} of {Service}, version {Version}: {Status}. {Reason}",
            trial.Id, trial.Plan.Service, trial.Plan.Version, trial.Stored.Status,
            trial.Verdict?.Reason ?? $"It gets up to {trial.Plan.Percent}% of the calls.");
    }
}
