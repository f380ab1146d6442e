using System.Text.Json.Serialization;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Tables;
using Konsul.Mesh.State.Usage;

namespace Konsul.Mesh.State.Network;

internal sealed class NetworkDescriptor : Table<NetworkTables>, ITrigger<NodeRemoved>
{
    public NetworkDescriptor()
        : base(NetworkTables.Empty, NetworkJson.Default, RecordKind.Nodes)
    {
        Command<FireEvent>(50, "fire_event", NetworkCommands.Apply);
        Command<UpdateCoordinates>(51, "update_coordinates", NetworkCommands.Apply);

        // The format places both after the config entries.
        JsonMap(50, "Events", t => t.Events, e => e.LTime, (t, map) => t with { Events = map }, _ => new(RecordKind.Events))
            .Position = 63;
        JsonMap(51, "Coordinates", t => t.Coordinates, c => new(c.Node, c.Segment), (t, map) => t with { Coordinates = map }).Position = 64;
    }

    public void On(StateDraft draft, NodeRemoved change) => NetworkCommands.RemoveNode(draft, change.Node);
}

internal static class NetworkDraft
{
    extension(StateDraft draft)
    {
        public NetworkTables Network { get => draft.Tables.Get<NetworkTables>(); set => draft.Tables.Set(value); }
    }
}

[JsonSourceGenerationOptions(IgnoreReadOnlyProperties = true, RespectNullableAnnotations = true)]
[JsonSerializable(typeof(FireEvent))]
[JsonSerializable(typeof(UpdateCoordinates))]
internal sealed partial class NetworkJson : JsonSerializerContext;
