using System.Security.Cryptography;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.Events;
using Konsul.Mesh.State.Snapshots;
using Konsul.Mesh.State.Tables;

namespace Konsul.Mesh.State.Cluster;

/// <summary>Applies server membership and snapshot restore commands.</summary>
internal static class ClusterCommands
{
    /// <summary>The limit for all staged chunks of a restore: 8 GiB.</summary>
    private const long MaxStaged = 8L * 1024 * 1024 * 1024;

    public static ApplyResult Apply(StateDraft draft, RegisterServer command)
    {
        var server = command.Server;
        if (server.Id.Length == 0 || server.Name.Length == 0 || server.RaftAddress.Length == 0)
        {
            return ApplyResult.Fail(ApplyFailure.Invalid, "A server requires an ID, a name and a Raft address.");
        }

        if (draft.Cluster.Removed.ContainsKey(server.Id))
        {
            return ApplyResult.Fail(ApplyFailure.Conflict,
                $"Server {server.Id} was removed from the cluster; it needs an empty data directory to rejoin as a new server.");
        }

        if (draft.Cluster.Servers.GetValueOrDefault(server.Id) == server)
        {
            return new ApplyResult();
        }

        draft.Cluster = draft.Cluster with { Servers = draft.Cluster.Servers.Set(server.Id, server), Index = draft.Index };
        draft.Topics.Add(Topic.Servers);
        return new ApplyResult();
    }

    public static ApplyResult Apply(StateDraft draft, RemoveServer command)
    {
        if (command.Id.Length == 0 || draft.Cluster.Removed.ContainsKey(command.Id))
        {
            return new ApplyResult();
        }

        var removed = command.MayReturn ? draft.Cluster.Removed : draft.Cluster.Removed.Set(command.Id, true);
        draft.Cluster = draft.Cluster with { Servers = draft.Cluster.Servers.Remove(command.Id), Removed = removed, Index = draft.Index };
        draft.Topics.Add(Topic.Servers);
        return new ApplyResult();
    }

    public static ApplyResult Apply(StateDraft draft, SetAutopilot command)
    {
        var (old, config) = (draft.Cluster.Autopilot, command.Config);
        if (command.Cas is { } cas && cas != old.ModifyIndex)
        {
            return new ApplyResult { CasHeld = false };
        }

        if (config.LastContactThreshold <= TimeSpan.Zero || config.ServerStabilizationTime < TimeSpan.Zero)
        {
            return ApplyResult.Fail(ApplyFailure.Invalid,
                "LastContactThreshold must be positive and ServerStabilizationTime must not be negative.");
        }

        config = config with { CreateIndex = old.CreateIndex == 0 ? draft.Index : old.CreateIndex, ModifyIndex = draft.Index };
        draft.Cluster = draft.Cluster with { Autopilot = config, Index = draft.Index };
        draft.Topics.Add(Topic.Servers);
        return new ApplyResult();
    }

    /// <summary>The first chunk of a new upload discards any staged chunks, so the newest restore wins.</summary>
    public static ApplyResult Apply(StateDraft draft, StagePiece command)
    {
        var staged = draft.Cluster.Staged;
        if (command.Number == 0)
        {
            staged = ClusterTables.Empty.Staged;
        }
        else if (!staged.TryGetValue(StagedPiece.KeyOf(command.Number - 1), out var before) || before.Upload != command.Upload)
        {
            return ApplyResult.Fail(ApplyFailure.Conflict,
                $"Snapshot chunk {command.Number} is out of sequence: another restore has started.");
        }

        if (command.Upload.Length == 0 || staged.Sum(p => (long)p.Value.Bytes.Length) + command.Bytes.Length > MaxStaged)
        {
            return ApplyResult.Fail(ApplyFailure.Invalid, "The snapshot chunk has no upload ID, or the snapshot is too large.");
        }

        var piece = new StagedPiece(command.Upload, command.Number, command.Bytes).PagedOut(draft.Memory);
        draft.Cluster = draft.Cluster with { Staged = staged.Set(piece.Key, piece), Index = draft.Index };
        draft.Topics.Add(Topic.Servers);
        return new ApplyResult();
    }

    /// <summary>Replaces all state except the servers. Indexes keep increasing, because clients hold the old ones.</summary>
    public static ApplyResult Apply(StateDraft draft, RestoreStaged command)
    {
        var pieces = draft.Cluster.Staged.Select(p => p.Value).ToList();
        if (pieces.Count != command.Pieces || pieces.Exists(p => p.Upload != command.Upload))
        {
            return ApplyResult.Fail(ApplyFailure.Conflict, "Snapshot chunks are missing: another restore has started.");
        }

        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        pieces.ForEach(p => hash.AppendData(p.Bytes.Span));
        if (!string.Equals(Convert.ToHexStringLower(hash.GetHashAndReset()), command.Sha256, StringComparison.Ordinal))
        {
            return ApplyResult.Fail(ApplyFailure.Invalid, "The snapshot's hash does not match what was sent.");
        }

        TableSet restored;
        try
        {
            using var stream = new PieceStream(pieces);
            restored = SnapshotReader.Read(draft.Tables.Schema, stream, draft.Memory);
        }
        catch (SnapshotDamagedException e)
        {
            return ApplyResult.Fail(ApplyFailure.Invalid, e.Message);
        }

        var (cluster, assigns) = (draft.Cluster, draft.Catalog.Virtual is not null);
        draft.Replace(restored);
        draft.Cluster = cluster with { Staged = ClusterTables.Empty.Staged, Index = draft.Index };
        return assigns ? CatalogCommands.Apply(draft, new AssignVirtualAddresses()) : new ApplyResult();
    }
}
