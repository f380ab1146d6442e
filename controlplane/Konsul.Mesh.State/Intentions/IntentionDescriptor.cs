using System.Text.Json.Serialization;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.State.Tables;
using Konsul.Mesh.State.Usage;

namespace Konsul.Mesh.State.Intentions;

internal sealed class IntentionDescriptor : Table<IntentionTables>
{
    public IntentionDescriptor()
        : base(IntentionTables.Empty, IntentionJson.Default, RecordKind.Intentions)
    {
        // Every write also changes the destination's config entry, so ConfigEntries has the commands.
        JsonMap(9, "Intentions", t => t.Intentions, i => new(i.DestinationName, i.SourceName), (t, map) =>
            t with { Intentions = map, ById = t.ById.Rebuild(map, e => e.Value.Id, e => e.Key) },
            i => new(RecordKind.Intentions, i.DestinationName));
    }
}

internal static class IntentionDraft
{
    extension(StateDraft draft)
    {
        public IntentionTables Intentions { get => draft.Tables.Get<IntentionTables>(); set => draft.Tables.Set(value); }
    }
}

[JsonSourceGenerationOptions(IgnoreReadOnlyProperties = true, RespectNullableAnnotations = true)]
[JsonSerializable(typeof(Intention))]
internal sealed partial class IntentionJson : JsonSerializerContext;
