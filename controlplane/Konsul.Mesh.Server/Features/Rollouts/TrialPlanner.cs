using Konsul.Mesh.Server.Composition;
using Konsul.Mesh.Server.Features.Versions;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Rollouts;

namespace Konsul.Mesh.Server.Features.Rollouts;

/// <summary>Prepares the trials of registered versions. It stores nothing.</summary>
internal sealed class TrialPlanner(ServerContext server, SampleCollector samples)
{
    /// <summary>Callers cannot tell the held instances of two versions apart, so of those that share calls only one is on trial.</summary>
    public static bool HasOverlappingTrial(StateView view, RegisteredVersion version) =>
        view.Rollouts.Trials.Any(trial => trial.IsRunning && trial.Plan.Services.Intersect(version.Services).Any());

    /// <summary>A trial without baselines, for a verdict that needs no evidence.</summary>
    public Trial Begin(DeploymentPlan plan, TimeSpan duration)
    {
        var shortest = 2 * server.Settings.Traffic.ReportInterval;
        return Trial.Begin(Guid.NewGuid().ToString(), plan, duration > shortest ? duration : shortest, server.Time.GetUtcNow());
    }

    public Trial Begin(StateView view, RegisteredVersion version) => Begin(version.PlanIn(view.Rollouts), version.Duration);

    /// <returns>Null if too many trials are running.</returns>
    public async Task<Trial?> PlanAsync(StateView view, RegisteredVersion version, CancellationToken cancellation)
    {
        var trial = Begin(view, version);
        if (!view.Rollouts.HasRoomFor(trial.Stored))
            return null;

        var before = await samples.BeforeAsync(trial.Stored, view, cancellation);
        var now = server.Time.GetUtcNow();
        return trial.With(trial.Stored with { Baselines = Assessment.BaselinesOfTrial(before), StartedAt = now, StepStartedAt = now });
    }
}
