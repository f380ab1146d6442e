using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Log;
using Konsul.Mesh.Model.Versioning;
using Konsul.Mesh.State.Transactions;
using Konsul.Mesh.State.Usage;

namespace Konsul.Mesh.Server.Features.Quota;

/// <summary>
/// On the leader, drops history while it takes the state beyond its quota. The largest part pays, and each keeps a sixteenth of the quota.
/// So a flood of keys does not cost the config entries their revisions.
/// </summary>
internal sealed class HistoryCompactor(ReplicatedState state, StateQuota quota)
{
    private const int FloorsPerQuota = 16;

    private static readonly (HistoryPart Part, Consumer Consumer)[] Parts =
    [
        (HistoryPart.PastValues, Consumer.PastValues),
        (HistoryPart.Tombstones, Consumer.Tombstones),
        (HistoryPart.Revisions, Consumer.Revisions),
    ];

    public async Task RunAsync(CancellationToken cancellation)
    {
        var limit = quota.Smallest().Bytes;
        while (state.Log.Status.Role == LogRole.Leader
            && PartToCompact(state.View.Usage, limit) is { } part
            && state.Features.IsEnabled(ServerFeatures.HistoryCompaction))
        {
            await state.ProposeAsync(new CompactHistory { Part = part }, cancellation);
        }
    }

    private static HistoryPart? PartToCompact(StateUsage usage, long limit)
    {
        var largest = Parts.MaxBy(part => usage.Of(part.Consumer));
        return usage.Total > limit && usage.Of(largest.Consumer) > limit / FloorsPerQuota ? largest.Part : null;
    }
}
