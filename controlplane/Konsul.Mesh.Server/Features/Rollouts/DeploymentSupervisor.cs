using System.Collections.Concurrent;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Server.Composition;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Rollouts;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Features.Rollouts;

/// <summary>Starts and ends the trials of guarded versions on the leader, and lifts the holds of those that are released.</summary>
/// <remarks>
/// A held instance in the catalog starts a trial. The guard must never cause an outage, so a version that has nothing to be
/// compared with is released, even after it was rejected. Callers cannot tell the held instances of two versions apart, so of those that
/// share calls only the newest is on trial.
/// </remarks>
internal sealed class DeploymentSupervisor(ServerContext server, RegisteredVersions registered, SampleCollector samples, RolloutJudge judge)
{
    /// <summary>Long enough to replace the last old instance. Until then, callers use held instances as their last resort.</summary>
    public static readonly TimeSpan MaxTimeAlone = TimeSpan.FromSeconds(30);

    /// <summary>Old instances with which the servers have only lost contact may well be serving, or may have crashed.</summary>
    public static readonly TimeSpan MaxTimeBesideSilent = TimeSpan.FromMinutes(2);

    private readonly ILogger _log = server.Logger<DeploymentSupervisor>();

    /// <summary>Since when in this leader's tenure a held version has been the only healthy one.</summary>
    private readonly ConcurrentDictionary<(string Service, string Version), TimeSpan> _aloneSince = [];

    private DateTimeOffset Now => server.Time.GetUtcNow();

    /// <param name="tenure">For how long this server has been the leader.</param>
    public async Task RunOnceAsync(TimeSpan tenure, CancellationToken cancellation)
    {
        if (tenure == TimeSpan.Zero)
            _aloneSince.Clear();

        var view = server.State.View;
        var versions = registered.Of(view.Catalog);
        await EndWithoutInstancesAsync(view, versions, cancellation);

        var unreleased = versions.FindAll(version => !IsReleased(view, version));
        await Task.WhenAll(unreleased.Select(async version =>
        {
            if (await DecideAsync(view, version, versions, tenure, cancellation) is { } rollout)
                await StoreAsync(rollout, cancellation);
        }));

        foreach (var key in _aloneSince.Keys.Except(unreleased.Select(version => (version.Service, version.Name))))
            _aloneSince.TryRemove(key, out _);
        await LiftHoldsAsync(versions, cancellation);
    }

    private static bool IsReleased(StateView view, RegisteredVersion version) =>
        view.Rollouts.VersionsOf(version.Service).Released.Contains(version.Name);

    private static bool IsRejected(StateView view, RegisteredVersion version) =>
        view.Rollouts.VersionsOf(version.Service).Rejected.Contains(version.Name);

    /// <returns>The rollout to store; null if nothing changes.</returns>
    private async Task<Rollout?> DecideAsync(
        StateView view, RegisteredVersion version, List<RegisteredVersion> versions, TimeSpan tenure, CancellationToken cancellation)
    {
        var trial = view.Rollouts.TrialOf(version.Service, version.Name);
        if (version.IsServing)
        {
            var reason = $"{version.Name} was not held, because no other version was serving.";
            return (trial ?? Begin(version)).Ended(RolloutStatus.Promoted, reason, Now);
        }

        // One version is enough to serve. A released one may still be waiting for its holds to be lifted.
        var held = versions.FindAll(other => other.IsHeld && other.SharesCallsWith(version));
        var fittest = held.MaxBy(other => (IsReleased(view, other), !IsRejected(view, other), other.Since));
        if (IsAlone(version, IsRejected(view, version), tenure) && ReferenceEquals(version, fittest ?? version))
            return DeploymentSteps.ReleaseUnjudged(trial ?? Begin(version), "No other version is serving.", Now);

        var newer = held.Find(other => other.Since > version.Since && !IsReleased(view, other) && !IsRejected(view, other));
        if (trial is not null)
        {
            return newer is null
                ? await JudgeAsync(trial, version, tenure, cancellation)
                : DeploymentSteps.Postpone(trial, "A newer version has taken its place.", Now);
        }

        var mayStart = version.IsHeld && newer is null && !IsRejected(view, version) && !HasOverlappingTrial(view, version);
        return mayStart ? await PlanAsync(view, version, cancellation) : null;
    }

    private static bool HasOverlappingTrial(StateView view, RegisteredVersion version) => view.Rollouts.All.Any(rollout =>
        rollout is { IsRunning: true, Deployment: { } other } && other.Services.Intersect(version.Services).Any());

    private bool IsAlone(RegisteredVersion version, bool isRejected, TimeSpan tenure)
    {
        var key = (version.Service, version.Name);
        if (!version.IsHeld || version.AreOthersServing)
        {
            _aloneSince.TryRemove(key, out _);
            return false;
        }

        // A release is for good, so a restart of the last old instance must not release a rejected version.
        if (!isRejected && !version.Others.Any())
            return true;
        var patience = version.AreOthersSilent ? MaxTimeBesideSilent : MaxTimeAlone;
        return tenure - _aloneSince.GetOrAdd(key, tenure) >= patience;
    }

    private Rollout Begin(RegisteredVersion version)
    {
        var shortest = 2 * server.Settings.Traffic.ReportInterval;
        return DeploymentSteps.Begin(version, version.Duration > shortest ? version.Duration : shortest, Now);
    }

    private async Task<Rollout?> PlanAsync(StateView view, RegisteredVersion version, CancellationToken cancellation)
    {
        var rollout = Begin(version);
        if (!view.Rollouts.HasRoomFor(rollout))
            return null;
        var before = await samples.BeforeAsync(rollout, view, cancellation);
        var now = Now;
        return rollout with { Baselines = Assessment.BaselinesOfCanary(before), StartedAt = now, StepStartedAt = now };
    }

    private async Task<Rollout?> JudgeAsync(Rollout trial, RegisteredVersion version, TimeSpan tenure, CancellationToken cancellation)
    {
        if (judge.IsOverdue(trial))
            return DeploymentSteps.Postpone(trial, "The servers could not watch it in time, so it gets a new trial.", Now);
        var watched = judge.Watched(trial, tenure);
        return DeploymentSteps.Next(await judge.AssessAsync(trial, cancellation), watched, version.IsHeld, Now);
    }

    /// <summary>Ends the trials of versions that were rolled back or replaced, and forgets their rejections.</summary>
    private async Task EndWithoutInstancesAsync(StateView view, List<RegisteredVersion> versions, CancellationToken cancellation)
    {
        var present = versions.Select(version => (version.Service, version.Name)).ToHashSet();
        foreach (var rollout in view.Rollouts.All)
        {
            if (rollout is { IsRunning: true, Deployment: { } plan } && !present.Contains((plan.Service, plan.Version)))
                await StoreAsync(DeploymentSteps.Postpone(rollout, $"{plan.Version} has no instances left.", Now), cancellation);
        }

        foreach (var verdicts in view.Rollouts.AllVersions)
        {
            foreach (var gone in verdicts.Rejected.Where(version => !present.Contains((verdicts.Service, version))))
                await server.State.TryProposeAsync(new ForgetRejection { Service = verdicts.Service, Version = gone }, cancellation);
        }
    }

    /// <summary>Removes the checks that registration added. A pod's check is the controller's, and follows its readiness gate.</summary>
    private async Task LiftHoldsAsync(List<RegisteredVersion> versions, CancellationToken cancellation)
    {
        var view = server.State.View;
        var holds =
            from version in versions
            where IsReleased(view, version)
            from node in version.Records.Select(record => record.Node).Distinct()
            from check in view.Catalog.Checks(node)
            where check.IsHold() && !KubernetesCatalog.IsPod(view.Catalog.Node(node)) && IsOf(version, check)
            group check.CheckId by node;
        foreach (var node in holds.ToList())
            await server.State.TryProposeAsync(new Deregister { Node = node.Key, CheckIds = [.. node] }, cancellation);

        bool IsOf(RegisteredVersion version, HealthCheck check) => view.Catalog.Instance(check.Node, check.ServiceId) is { } instance
            && instance.Version() == version.Name && (instance.Proxy?.DestinationServiceName ?? instance.QualifiedName) == version.Service;
    }

    private async Task StoreAsync(Rollout rollout, CancellationToken cancellation)
    {
        var result = await server.State.TryProposeAsync(new SetDeployment { Rollout = rollout }, cancellation);
        if (result.Success && rollout.Deployment is { } plan)
        {
            _log.Log(
                rollout.IsRestored || rollout.Status == RolloutStatus.Inconclusive ? LogLevel.Warning : LogLevel.Information,
                "Rollout {Id} of {Service}, version {Version}: {Status}. {Reason}",
                rollout.Id, plan.Service, plan.Version, rollout.Status, rollout.Reason);
        }
    }
}
