using System.Text.Json.Serialization;
using Konsul.Mesh.State.Authority;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Cluster;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.Network;
using Konsul.Mesh.State.Sessions;
using Konsul.Mesh.State.Tables;

namespace Konsul.Mesh.State.Restores;

/// <summary>
/// Applies <see cref="MergeStaged"/>: it installs the snapshot, and then carries over from the live state what describes running things.
/// The merges share rows with both states. Their rules are replicated behavior, so a change to them needs a new kind of command.
/// </summary>
internal sealed class RestoreDescriptor : Descriptor
{
    public RestoreDescriptor()
        : base(RestoreJson.Default) => Command<MergeStaged>(19, "merge_staged", Apply);

    private static ApplyResult Apply(StateDraft draft, MergeStaged command)
    {
        var live = draft.Tables;
        var replace = new RestoreStaged { Upload = command.Upload, Pieces = command.Pieces, Sha256 = command.Sha256 };
        if (ClusterCommands.Apply(draft, replace) is { Success: false } refused)
            return refused;

        var saved = draft.Tables.Copy(draft.Index, draft.Tables.IndexOffset);
        var origin = OriginOf(live, saved);

        // The catalog's triggers must not end sessions before their keys are merged.
        draft.Sessions = SessionTables.Empty;
        if (origin == SnapshotOrigin.OtherMesh)
        {
            CatalogMerge.KeepServers(draft, new CatalogView(live.Get<CatalogTables>()));
        }
        else
        {
            // Coordinates belong to the nodes, and a watcher would run its handler again for an event that came back.
            draft.Tables.Set(live.Get<NetworkTables>());
            new CatalogMerge(draft, live, saved, origin).Run();
            LoginMerge.Run(draft, live, origin);
            VersionMerge.Run(draft, live, origin);
            PeeringMerge.Run(draft, live);
        }

        SessionMerge.Run(draft, live, saved, origin);
        new KeyMerge(draft, live, saved, origin).Run();
        return new ApplyResult();
    }

    private static SnapshotOrigin OriginOf(TableSet live, TableSet saved)
    {
        if (live.Get<CaTable?>() is not { } ca || ca.ClusterId != saved.Get<CaTable?>()?.ClusterId)
            return SnapshotOrigin.OtherMesh;

        // A restore moves the index only to get past the snapshot's.
        return saved.Index == live.Index ? SnapshotOrigin.Past : SnapshotOrigin.Ahead;
    }
}

[JsonSourceGenerationOptions(IgnoreReadOnlyProperties = true, RespectNullableAnnotations = true)]
[JsonSerializable(typeof(MergeStaged))]
internal sealed partial class RestoreJson : JsonSerializerContext;
