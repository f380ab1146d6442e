using System.Text.Json.Serialization;
using Konsul.Mesh.State.ConfigEntries;
using Konsul.Mesh.State.Tables;
using Konsul.Mesh.State.Usage;

namespace Konsul.Mesh.State.History;

internal sealed class HistoryDescriptor : Table<ConfigHistory>, ITrigger<EntriesChanged>
{
    public HistoryDescriptor()
        : base(new(), HistoryJson.Default, RecordKind.Config)
    {
        JsonMap(63, "ConfigRevisions", t => t.Rows, r => r.Key, (t, map) => t.Load(map), _ => Consumer.Revisions);
        IndexMap(65, "RevisionFloors", t => t.Floors.Buckets, (t, map) => t with { Floors = new(map) });
    }

    public void On(StateDraft draft, EntriesChanged change)
    {
        // Floors prove that the budgets were in use. A proposer that has yet to see every server's features must not suspend them.
        var history = draft.Tables.Get<ConfigHistory>();
        draft.Tables.Set(change.UsesBudgets || !history.Floors.IsEmpty
            ? HistoryBudgets.Record(history, change, draft.Index)
            : SingleBudget.Record(history, change, draft.Index));
        if (change.Stamp.Name.Length > 0)
            draft.Topics.Add(HistoryTopics.NamedRevision);
    }
}

[JsonSourceGenerationOptions(IgnoreReadOnlyProperties = true, RespectNullableAnnotations = true)]
[JsonSerializable(typeof(Revision))]
internal sealed partial class HistoryJson : JsonSerializerContext;
