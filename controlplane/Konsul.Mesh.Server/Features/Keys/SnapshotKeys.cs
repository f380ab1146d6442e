using System.Security.Cryptography;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.Server.Features.Keys;

/// <summary>
/// Rewraps a snapshot's keys with the key in use before it is restored, so that a restore does not undo a rotation and only one server
/// needs the snapshot's key. The current data keys are kept, because a write that was encrypted before the restore may commit after it.
/// </summary>
internal sealed class SnapshotKeys(ReplicatedState state, Keyring keys)
{
    private const string Rejected = "The snapshot was rejected and nothing was restored";

    /// <returns>The state to restore; the same instance if it needs no change.</returns>
    /// <exception cref="ApiException">400: the snapshot's key is missing, or its keys are damaged; 503: the key source failed.</exception>
    public async Task<StateView> PrepareAsync(StateView snapshot, CancellationToken cancellation)
    {
        if (snapshot.Ca is not { } ca)
            return snapshot;
        try
        {
            await state.BarrierAsync(cancellation);
            var from = keys.InUse(state.View.Ca);
            if (!from.Opens(ca))
                from = await keys.AcquireAsync(k => k.Opens(ca), cancellation) ?? throw Missing(snapshot);
            return Rewrap(snapshot, from);
        }
        catch (StartupException e)
        {
            throw new ApiException(503, $"{Rejected}: {e.Message}");
        }
        catch (CryptographicException e)
        {
            throw ApiException.BadRequest($"{Rejected}: {e.Message}");
        }
    }

    private StateView Rewrap(StateView snapshot, KeyEncryptionKey from)
    {
        var view = state.View;
        var inUse = keys.InUse(view.Ca);

        // An operator who has replaced a new cluster's key with the snapshot's no longer has the one in use.
        var to = keys.Stored.Any(k => k.Id == inUse.Id) ? inUse : from;
        var (restored, current) = (new KeyRewrap(snapshot, from, to), new KeyRewrap(view, inUse, to));
        var merged = new DataKeys(
            to.Id, [.. restored.DataKeys.ExceptBy(current.DataKeys.Select(k => k.Id), k => k.Id), .. current.DataKeys])
        {
            RetiredKekIds = [.. restored.RetiredKekIds.Union(current.RetiredKekIds)],
            RotatedAt = DataKeys.Read(view)?.RotatedAt ?? DataKeys.Read(snapshot)?.RotatedAt,
        };
        if (from.Id == to.Id && merged.Keys.Length == (DataKeys.Read(snapshot)?.Keys.Length ?? 0))
            return snapshot;
        Command[] commands = merged.Keys.IsEmpty ? [restored.Roots()] : [restored.Roots(), merged.Replace(snapshot)];
        var (changed, result) = StateStore.Preview(snapshot, commands);
        return changed ?? throw ApiException.BadRequest($"{Rejected}: {result.Reason}");
    }

    private ApiException Missing(StateView snapshot)
    {
        var key = DataKeys.Read(snapshot) is { } record ? $"key-encryption key {record.KekId}" : "a key-encryption key";
        return ApiException.BadRequest(
            $"{Rejected}: it is encrypted with {key} that {state.NodeName} does not have. "
            + $"Add that key as another line to {keys.SourceName} and retry");
    }
}
