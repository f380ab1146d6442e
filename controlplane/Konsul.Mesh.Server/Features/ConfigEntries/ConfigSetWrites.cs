using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.State;
using Konsul.Mesh.State.ConfigEntries;
using Konsul.Mesh.State.Rollouts;

namespace Konsul.Mesh.Server.Features.ConfigEntries;

/// <summary>A client's atomic write of several config entries.</summary>
internal sealed class ConfigSetWrites(ReplicatedState state)
{
    /// <param name="isDryRun">Makes the same checks, and stores nothing.</param>
    /// <returns>The state before and after. Other writes may lie in between.</returns>
    public async Task<(StateView Before, StateView After)> WriteAsync(ApiContext context, ApplyConfigSet command, bool isDryRun)
    {
        CommandPermissions.Require(context.Access, state.View, command);
        await state.Features.RequireAsync(command, context.Aborted);
        await state.BarrierAsync(context.Aborted);
        var before = state.View;
        var preview = StateStore.Preview(before, [command]);
        var after = preview.View ?? throw ReplicatedState.Refused(preview.Result);

        var index = after.Index;
        if (!isDryRun)
        {
            var result = await state.WriteAsync(context.Access, command, context.Aborted);
            (after, index) = (state.View, result.Changed ? result.Index : 0);
        }

        foreach (var rollout in after.Rollouts.All.Where(r => r.Status == RolloutStatus.Superseded && r.ModifyIndex == index))
        {
            AuditScope.Current?.Add($"rollout:{rollout.Id}");
            EntryWrites.WarnOfSuperseded(context, rollout);
        }

        ConfigEndpoints.Warn(context, after, [.. command.Changes.Writes.Select(write => write.Entry)]);
        return (before, after);
    }
}
