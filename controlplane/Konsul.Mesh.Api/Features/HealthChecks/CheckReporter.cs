using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Features.Catalog;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Commands;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Api.Features.HealthChecks;

/// <summary>Writes check results to the log. Each method returns false if the log did not take the write.</summary>
public sealed class CheckReporter(ReplicatedState state, ILogger<CheckReporter> log)
{
    public Task<bool> ReportAsync(HealthCheck check, CheckStatus status, string output, CheckCause cause, CancellationToken cancellation) =>
        ReportAsync([new CheckUpdate
        {
            Node = check.Node,
            CheckId = check.CheckId,
            Status = status,
            Output = CheckOutput.Truncate(output, check.Definition.OutputMaxSize),
            Cause = cause,
        }], cancellation);

    public async Task<bool> ReportAsync(IReadOnlyList<CheckUpdate> updates, CancellationToken cancellationToken)
    {
        if (updates.Count == 0)
            return true;
        foreach (var update in updates)
            log.LogInformation(
                "Check {CheckId} on node {Node} is now {Status}", update.CheckId, update.Node, CheckResponse.StatusWord(update.Status));
        return await ProposeAsync(new UpdateChecks { Updates = [.. updates] }, cancellationToken);
    }

    public async Task<bool> ProposeAsync(Command command, CancellationToken cancellationToken)
    {
        try
        {
            var result = await state.TryProposeAsync(command, cancellationToken);
            if (!result.Success && result.Failure != ApplyFailure.NotFound)
                log.LogWarning("A check update was rejected: {Reason}", result.Reason);
            return true;
        }
        catch (ApiException e)
        {
            log.LogWarning("Failed to write a check update: {Reason}", e.Message);
            return false;
        }
    }
}
