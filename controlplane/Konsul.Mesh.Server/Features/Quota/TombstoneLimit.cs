using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Log;
using Konsul.Mesh.Model;
using Konsul.Mesh.State.Kv;
using Konsul.Mesh.State.Usage;

namespace Konsul.Mesh.Server.Features.Quota;

/// <summary>
/// On the leader, deletes the oldest <see cref="Tombstones"/> when they take too much of the quota. They last for days, no client can
/// delete them, and a mesh of short jobs writes one for each.
/// </summary>
internal sealed class TombstoneLimit(ReplicatedState state, StateQuota quota)
{
    private const int LimitsPerQuota = 32;

    public Task RunAsync(CancellationToken cancellation)
    {
        var view = state.View;
        var size = view.Usage.Of(Consumer.OfKey(Tombstones.Prefix));
        if (size <= quota.Smallest().Bytes / LimitsPerQuota || state.Log.Status.Role != LogRole.Leader)
            return Task.CompletedTask;

        var oldestFirst = view.Kv.List(Tombstones.Prefix).OrderBy(entry => entry.ModifyIndex).ToList();
        var deletions = oldestFirst.Take((oldestFirst.Count + 3) / 4)
            .Select(entry => new KvDelete { Key = NamespacedKey.Of(entry.Namespace, entry.Key) });
        return state.ProposeInBatchesAsync(deletions, cancellation);
    }
}
