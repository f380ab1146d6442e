using System.Text.Json.Serialization;
using Konsul.Mesh.State.Tables;
using Konsul.Mesh.State.Usage;

namespace Konsul.Mesh.State.Peerings;

internal sealed class PeeringDescriptor : Table<PeeringTables>
{
    public PeeringDescriptor()
        : base(PeeringTables.Empty, PeeringJson.Default, RecordKind.Peerings)
    {
        Command<SetPeering>(55, "set_peering", PeeringCommands.Apply);
        Command<DeletePeering>(56, "delete_peering", PeeringCommands.Apply);
        Command<UpdateImports>(57, "update_imports", PeeringCommands.Apply);

        JsonMap(55, "Peerings", t => t.Peerings, p => p.Name, (t, map) => t with { Peerings = map });
        JsonMap(
            56, "Imports", t => t.Imports, i => new(i.Peer, i.Name),
            (t, map) => map.Values.Aggregate(t with { Imports = map }, (tables, import) => tables.Count(import, 1)),
            i => new(RecordKind.Peerings, i.Peer));
        IndexMap(57, "PeeringIndexes", t => t.Indexes, (t, map) => t with { Indexes = map });
    }
}

internal static class PeeringDraft
{
    extension(StateDraft draft)
    {
        public PeeringTables Peerings { get => draft.Tables.Get<PeeringTables>(); set => draft.Tables.Set(value); }
    }
}

[JsonSourceGenerationOptions(IgnoreReadOnlyProperties = true, RespectNullableAnnotations = true)]
[JsonSerializable(typeof(SetPeering))]
[JsonSerializable(typeof(DeletePeering))]
[JsonSerializable(typeof(UpdateImports))]
internal sealed partial class PeeringJson : JsonSerializerContext;
