using System.Security.Cryptography;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Contracts.Snapshots;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.Versioning;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Cluster;
using Konsul.Mesh.State.Federation;
using Konsul.Mesh.State.Restores;
using Konsul.Mesh.State.Snapshots;
using Konsul.Mesh.State.Usage;

namespace Konsul.Mesh.Server.Features.Snapshots;

/// <summary>Replicates a snapshot through the log in chunks, so that every server installs it at the same index.</summary>
/// <param name="prepare">Checks the snapshot's state, and returns it or a changed one.</param>
internal sealed class SnapshotRestore(
    ReplicatedState state, RestoreCopies copies, Func<StateView, CancellationToken, Task<StateView>> prepare) : IDisposable
{
    /// <summary>The chunk size in bytes. Base64 adds a third, which stays below the 1 MiB command limit on etcd.</summary>
    private const int PieceBytes = 512 * 1024;

    /// <summary>Each restore decodes a whole state, so they take turns.</summary>
    private readonly SemaphoreSlim _turn = new(1);

    /// <param name="warn">Takes a line for the client.</param>
    /// <returns>The copy of the state that was replaced.</returns>
    public async Task<RestoreCopy> RunAsync(Stream snapshot, Action<string> warn, CancellationToken cancellation)
    {
        await _turn.WaitAsync(cancellation);
        var upload = Guid.NewGuid().ToString("N");
        try
        {
            await PrepareAsync(snapshot, cancellation);
            var copy = await copies.SaveAsync(cancellation);
            await InstallAsync(await StageAsync(snapshot, upload, cancellation), warn, cancellation);
            return copy;
        }
        catch
        {
            await DropPiecesAsync(upload);
            throw;
        }
        finally
        {
            _turn.Release();
        }
    }

    public void Dispose() => _turn.Dispose();

    private async Task<MergeStaged> StageAsync(Stream snapshot, string upload, CancellationToken cancellation)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        var buffer = new byte[PieceBytes];
        var pieces = 0;
        while (true)
        {
            var read = await snapshot.ReadAtLeastAsync(buffer, buffer.Length, throwOnEndOfStream: false, cancellation);
            if (read == 0)
                break;
            hash.AppendData(buffer, 0, read);
            await state.ProposeAsync(new StagePiece { Upload = upload, Number = pieces, Bytes = buffer.AsMemory(0, read) }, cancellation);
            pieces++;
        }

        return new MergeStaged { Upload = upload, Pieces = pieces, Sha256 = Convert.ToHexStringLower(hash.GetHashAndReset()) };
    }

    private async Task InstallAsync(MergeStaged merge, Action<string> warn, CancellationToken cancellation)
    {
        if (state.Features.IsEnabled(ServerFeatures.LiveRestore))
        {
            await state.ProposeAsync(merge, cancellation);
            return;
        }

        // A restore may be the way out of a failed upgrade, so it does not wait for the feature.
        var servers = ServerRegistrations(state.View);
        await state.ProposeAsync(new RestoreStaged { Upload = merge.Upload, Pieces = merge.Pieces, Sha256 = merge.Sha256 }, cancellation);
        warn($"A server lacks the feature {ServerFeatures.LiveRestore}, so instances, sessions and locks are as in the snapshot too");
        foreach (var server in servers)
            await RegisterAgainAsync(server, cancellation);
    }

    /// <summary>Leaves alone the pieces of a restore that another server has started since.</summary>
    private async Task DropPiecesAsync(string upload)
    {
        try
        {
            if (state.View.Cluster.Staged?.Upload == upload)
                await state.ProposeAsync(StagePiece.DropAll, CancellationToken.None);
        }
        catch (ApiException)
        {
            // The leader drops them once it sees that no more arrive.
        }
    }

    /// <summary>The catalog records in which the running servers announce their features. RestoreStaged replaces them.</summary>
    private static List<Register> ServerRegistrations(StateView view) =>
    [
        .. from server in AnnouncedFeatures.Members(view)
           let node = view.Catalog.Node(server.Name)
           let service = view.Catalog.Instance(server.Name, Names.ServerService)
           where node is not null && service is not null
           let liveness = view.Catalog.Check(server.Name, LivenessChecks.NodeCheckId)
           select new Register { Node = node, Services = [service], Checks = liveness is null ? [] : [liveness] },
    ];

    private async Task RegisterAgainAsync(Register server, CancellationToken cancellation)
    {
        try
        {
            await state.ProposeAsync(server, cancellation);
        }
        catch (ApiException)
        {
            // The restore has succeeded, and a server that misses its record writes it again within seconds.
        }
    }

    /// <summary>Overwrites the stream, a scratch file, if the state to restore differs from the snapshot's.</summary>
    private async Task PrepareAsync(Stream snapshot, CancellationToken cancellation)
    {
        var memory = new RestoreMemory(state);
        var store = new StateStore(memory);
        try
        {
            store.Restore(snapshot);
        }
        catch (SnapshotDamagedException e)
        {
            throw new SnapshotRefusedException(e.Message);
        }
        catch (StateTooLargeException e)
        {
            throw memory.Refusal(e.Size);
        }

        var pastEntries = store.View.History.All.Select(revision => revision.Entry);
        if (ReplicatedRecords.Use(store.View, ServerFeatures.ConcurrencyLimit) || pastEntries.Any(ConcurrencyRules.AreUsedBy))
            await state.Features.RequireAsync(ServerFeatures.ConcurrencyLimit, cancellation);

        var prepared = await prepare(store.View, cancellation);
        if (!ReferenceEquals(prepared, store.View))
        {
            snapshot.SetLength(0);
            StateStore.WriteSnapshot(prepared, snapshot);
        }

        snapshot.Position = 0;
    }
}
