using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Log;
using Konsul.Mesh.State.Cluster;

namespace Konsul.Mesh.Server.Features.Snapshots;

/// <summary>Has the leader drop the staged pieces of a restore whose server has died or lost its quorum. Not thread-safe.</summary>
internal sealed class AbandonedUploads(ReplicatedState state, TimeProvider time)
{
    /// <summary>Longer than a proposal may take, so a restore that is still running has staged another piece by then.</summary>
    public static readonly TimeSpan MaxPause = TimeSpan.FromSeconds(30);

    private (string Upload, int Pieces)? _seen;
    private long _seenAt;

    public async Task DropIfStalledAsync(CancellationToken cancellation)
    {
        var staged = state.Log.Status.Role == LogRole.Leader ? state.View.Cluster.Staged : null;
        if (staged != _seen)
            (_seen, _seenAt) = (staged, time.GetTimestamp());
        if (staged is not null && time.GetElapsedTime(_seenAt) >= MaxPause)
            await state.ProposeAsync(StagePiece.DropAll, cancellation);
    }
}
