using System.Security.Cryptography;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Cluster;
using Konsul.Mesh.State.Snapshots;
using Konsul.Mesh.State.Usage;

namespace Konsul.Mesh.Server.Features.Snapshots;

/// <summary>Replicates a snapshot through the log in chunks, so that every server installs it at the same index.</summary>
/// <param name="prepare">Checks the snapshot's state, and returns it or a changed one.</param>
internal sealed class SnapshotRestore(ReplicatedState state, Func<StateView, CancellationToken, Task<StateView>> prepare)
{
    /// <summary>The chunk size in bytes. Base64 adds a third, which stays below the 1 MiB command limit on etcd.</summary>
    private const int PieceBytes = 512 * 1024;

    public async Task RunAsync(Stream snapshot, CancellationToken cancellation)
    {
        await PrepareAsync(snapshot, cancellation);
        var upload = Guid.NewGuid().ToString("N");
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

        var sum = Convert.ToHexStringLower(hash.GetHashAndReset());
        var servers = ServerRegistrations(state.View);
        await state.ProposeAsync(new RestoreStaged { Upload = upload, Pieces = pieces, Sha256 = sum }, cancellation);
        foreach (var server in servers)
            await RegisterAgainAsync(server, cancellation);
    }

    /// <summary>The catalog records in which the running servers announce their features. A restore replaces them.</summary>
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

        var prepared = await prepare(store.View, cancellation);
        if (!ReferenceEquals(prepared, store.View))
        {
            snapshot.SetLength(0);
            StateStore.WriteSnapshot(prepared, snapshot);
        }

        snapshot.Position = 0;
    }
}
