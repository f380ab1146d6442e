using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Server.Composition;
using Konsul.Mesh.Server.Features.Traffic;
using Konsul.Mesh.Server.Replication;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.Rollouts;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Features.Rollouts;

/// <summary>Advances the running rollouts on the leader. It holds no state that another leader would need.</summary>
internal sealed class RolloutSupervisor(
    ServerContext server, TrafficStore traffic, SampleCollector samples, ForecastCollector forecasts, HiddenEffects hiddenEffects,
    ApiSettings api)
{
    /// <summary>After an outage of this length, or the restore of an old snapshot, the baseline no longer describes the traffic.</summary>
    private static readonly TimeSpan MaxDelay = TimeSpan.FromMinutes(30);

    private readonly LeaderTenure _tenure = new(server.State, server.Time);
    private readonly ILogger _log = server.Logger<RolloutSupervisor>();

    public Task RunOnceAsync(CancellationToken cancellation)
    {
        if (_tenure.Elapsed() is not { } tenure)
            return Task.CompletedTask;
        var running = server.State.View.Rollouts.All.Where(rollout => rollout.IsRunning);
        return Task.WhenAll(running.Select(rollout => AdvanceAsync(rollout, tenure, cancellation)));
    }

    public async Task<Assessment> AssessAsync(Rollout rollout, CancellationToken cancellation)
    {
        // Two intervals have no counts in the sample: the one in which the step began, and the current one.
        var sampled = StepAge(rollout) - (2 * traffic.Settings.ReportInterval);
        var assessment = Assessment.Of(rollout, await samples.CurrentStepAsync(rollout, cancellation), sampled.TotalSeconds);
        return hiddenEffects.DoubtAbout(rollout) is { } doubt ? assessment with { Doubt = doubt } : assessment;
    }

    /// <summary>The time since the step began. It starts again if all servers have restarted and so lost its traffic.</summary>
    private TimeSpan StepAge(Rollout rollout) =>
        TimeSpan.FromMilliseconds(traffic.Now - Math.Max(traffic.Since, rollout.StepStartedAt.ToUnixTimeMilliseconds()));

    private async Task AdvanceAsync(Rollout rollout, TimeSpan tenure, CancellationToken cancellation)
    {
        if (await DecideAsync(rollout, tenure, cancellation) is not { } command)
            return;
        command = await forecasts.RevertIfHarmfulAsync(rollout, command, cancellation);
        var result = await server.State.TryProposeAsync(command, cancellation);
        if (result.Failure == ApplyFailure.Invalid)
        {
            // The error may name services that the rollout's readers may not see.
            _log.LogWarning("Rollout {Id} cannot write its entries: {Reason}", rollout.Id, result.Reason);
            var reason = $"{command.Rollout.Reason} Nothing was written, because later changes to other entries depend on this one.";
            var failed = command.Rollout with { IsRestored = false, Canary = rollout.Canary };
            command = RolloutSteps.End(failed, RolloutStatus.Failed, reason.TrimStart(), server.Time.GetUtcNow());
            result = await server.State.TryProposeAsync(command, cancellation);
        }

        if (result.Success && command.Rollout is { IsRunning: false } ended)
        {
            _log.Log(
                ended.Status is RolloutStatus.Passed or RolloutStatus.Promoted ? LogLevel.Information : LogLevel.Warning,
                "Rollout {Id} of {Entries}: {Status}. {Reason}", ended.Id, string.Join(", ", ended.Entries), ended.Status, ended.Reason);
        }
    }

    private async Task<SetRollout?> DecideAsync(Rollout rollout, TimeSpan tenure, CancellationToken cancellation)
    {
        var config = server.State.View.Config;
        var now = server.Time.GetUtcNow();
        if (api.Primary is { } primary)
            return RolloutSteps.End(rollout, RolloutStatus.Superseded, $"{primary} has become the primary datacenter.", now);
        if (rollout.Entries.FirstOrDefault(entry => entry.IsEdited(config)) is { } edited)
            return RolloutSteps.End(rollout, RolloutStatus.Superseded, $"{edited} was edited, so nothing was restored.", now);
        if (now - rollout.StepStartedAt > (rollout.Duration * RolloutSteps.MaxProlongation) + MaxDelay)
            return RolloutSteps.Inconclusive(rollout, "The servers could not watch the change in time.", now);

        // A new leader may revert at once, but its step cannot end until the old leader's proxies have had time to report to it.
        var ledWholeStep = tenure >= now - rollout.StepStartedAt;
        var hasAllReports = ledWholeStep || tenure >= traffic.Settings.Silence;

        // The calls of the current interval have not been reported yet.
        var watched = hasAllReports ? StepAge(rollout) - traffic.Settings.ReportInterval : TimeSpan.Zero;
        var assessment = await AssessAsync(rollout, cancellation);
        return RolloutSteps.Next(assessment, config, watched, server.Time.GetUtcNow());
    }
}
