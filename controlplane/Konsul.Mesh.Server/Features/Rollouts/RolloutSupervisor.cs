using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Server.Composition;
using Konsul.Mesh.Server.Replication;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.Rollouts;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Features.Rollouts;

/// <summary>Advances the running rollouts on the leader. It holds no state that another leader would need.</summary>
internal sealed class RolloutSupervisor(
    ServerContext server, RolloutJudge judge, ForecastCollector forecasts, DeploymentSupervisor deployments, ApiSettings api)
{
    private readonly LeaderTenure _tenure = new(server.State, server.Time);
    private readonly ILogger _log = server.Logger<RolloutSupervisor>();

    public Task RunOnceAsync(CancellationToken cancellation)
    {
        judge.Clock.Look(server.State.View.Rollouts.All);
        if (_tenure.Elapsed() is not { } tenure)
            return Task.CompletedTask;
        var running = server.State.View.Rollouts.All.Where(rollout => rollout is { IsRunning: true, Deployment: null });
        var advancing = running.Select(rollout => AdvanceAsync(rollout, tenure, cancellation));
        return Task.WhenAll(advancing.Append(deployments.RunOnceAsync(tenure, cancellation)));
    }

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
        if (judge.IsOverdue(rollout))
            return RolloutSteps.Inconclusive(rollout, "The servers could not watch the change in time.", now);

        var watched = judge.Watched(rollout, tenure);
        var assessment = await judge.AssessAsync(rollout, cancellation);
        return RolloutSteps.Next(assessment, config, watched, server.Time.GetUtcNow());
    }
}
