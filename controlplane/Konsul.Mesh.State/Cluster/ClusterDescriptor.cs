using System.Text.Json.Serialization;
using Konsul.Mesh.State.Snapshots;
using Konsul.Mesh.State.Tables;
using Konsul.Mesh.State.Usage;

namespace Konsul.Mesh.State.Cluster;

internal sealed class ClusterDescriptor : Table<ClusterTables>
{
    private const byte StagedSection = 13;

    public ClusterDescriptor()
        : base(ClusterTables.Empty, ClusterJson.Default)
    {
        Command<RegisterServer>(11, "register_server", ClusterCommands.Apply);
        Command<RemoveServer>(12, "remove_server", ClusterCommands.Apply);
        Command<StagePiece>(13, "stage_piece", ClusterCommands.Apply);
        Command<RestoreStaged>(14, "restore_staged", ClusterCommands.Apply);
        Command<SetAutopilot>(15, "set_autopilot", ClusterCommands.Apply);

        JsonMap(12, "Servers", t => t.Servers, s => s.Id, (t, map) => t with { Servers = map });

        // Pieces are never on the heap, and are gone after their restore, so they have no size.
        Stored(StagedSection, "Staged", t => t.Staged, WritePiece, ReadPiece, (t, map) => t with { Staged = map }).Measure = _ => 0;
        Digest(
            t => t.Staged, (sum, key, piece) => new(sum.Hash(StagedSection, WritePiece, key, piece), 0), (_, _) => new(RecordKind.System));
        JsonRecords<AutopilotConfig>(
            14, "Autopilot", t => t.Autopilot.ModifyIndex > 0 ? [t.Autopilot] : [], (t, records) => t with { Autopilot = records[^1] });
        Map(15, "RemovedServers", t => t.Removed, (e, id, _) => e.Text(id), d => new(d.Text(), true), (t, map) => t with { Removed = map });
    }

    public override void DigestValues(TableSet tables, RowEncoder digest) =>
        digest.Json(tables.Get<ClusterTables>().Autopilot, ClusterJson.Default.AutopilotConfig);

    private static void WritePiece(RowEncoder record, string _, StagedPiece piece) => record.Json(piece, ClusterJson.Default.StagedPiece);

    private static KeyValuePair<string, StagedPiece> ReadPiece(RowDecoder record)
    {
        var piece = record.Json(ClusterJson.Default.StagedPiece);
        return new(piece.Key, piece.PagedOut(record.Memory));
    }
}

internal static class ClusterDraft
{
    extension(StateDraft draft)
    {
        public ClusterTables Cluster { get => draft.Tables.Get<ClusterTables>(); set => draft.Tables.Set(value); }
    }
}

[JsonSourceGenerationOptions(IgnoreReadOnlyProperties = true, RespectNullableAnnotations = true)]
[JsonSerializable(typeof(RegisterServer))]
[JsonSerializable(typeof(RemoveServer))]
[JsonSerializable(typeof(StagePiece))]
[JsonSerializable(typeof(RestoreStaged))]
[JsonSerializable(typeof(SetAutopilot))]
[JsonSerializable(typeof(StagedPiece))]
internal sealed partial class ClusterJson : JsonSerializerContext;
