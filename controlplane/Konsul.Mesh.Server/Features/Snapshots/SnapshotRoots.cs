using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Ca;
using Konsul.Mesh.Server.Features.Keys;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Authority;
using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.Server.Features.Snapshots;

/// <summary>
/// Keeps the CA's current roots through the restore of an earlier snapshot of the same mesh. Every running proxy has a leaf from them.
/// The snapshot's own roots may have expired, or may have been replaced because their key had leaked.
/// </summary>
internal sealed class SnapshotRoots(ReplicatedState state, Keyring keys, TimeProvider time)
{
    /// <param name="snapshot">Already prepared by <see cref="SnapshotKeys"/>.</param>
    /// <returns>The state to restore; the same instance if it needs no change.</returns>
    public StateView Prepare(StateView snapshot)
    {
        var view = state.View;
        if (snapshot.Ca is not { } saved || view.Ca is not { } current || !Supersedes(current, saved))
            return snapshot;

        var roots = new KeyRewrap(view, keys.InUse(current), keys.InUse(saved)).Roots().Roots;
        var pending = roots.FirstOrDefault(root => root.Id == current.Rotation?.RootId);
        if (saved.Rotation is { } abandoned)
            snapshot = Apply(snapshot, new AbandonRoot { RootId = abandoned.RootId, Cas = saved.Revision });

        snapshot = Apply(snapshot, new SetRoots { Roots = roots.RemoveAll(root => root == pending), Cas = snapshot.Ca!.Index });
        if (current.Rotation is not { } rotation)
            return snapshot;

        var cas = snapshot.Ca!.Revision;
        return Apply(snapshot, new PublishRoot { Root = pending!, WaitUntil = rotation.WaitUntil, Reason = rotation.Reason, Cas = cas });
    }

    private static StateView Apply(StateView snapshot, Command command)
    {
        var (changed, result) = StateStore.Preview(snapshot, [command]);
        return changed ?? throw ApiException.BadRequest($"The snapshot was rejected and nothing was restored: {result.Reason}");
    }

    /// <summary>The snapshot's roots can be the newer ones, when a cluster is rebuilt from one backup and then from a later one.</summary>
    private bool Supersedes(CaTable current, CaTable saved)
    {
        var isUnchanged = current.Active.Id == saved.Active.Id && IdsOf(current).SetEquals(IdsOf(saved));
        if (current.ClusterId != saved.ClusterId || isUnchanged || HasExpired(current.Active))
            return false;

        return current.Active.CreatedAt >= saved.Active.CreatedAt || HasExpired(saved.Active);

        static HashSet<string> IdsOf(CaTable ca) => [.. ca.Roots.Select(root => root.Id)];
    }

    private bool HasExpired(CaRoot root) => RootDescription.FromDer(root.Certificate.Span).NotAfter <= time.GetUtcNow();
}
