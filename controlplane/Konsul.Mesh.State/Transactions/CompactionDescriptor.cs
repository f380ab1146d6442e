using System.Text.Json.Serialization;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.History;
using Konsul.Mesh.State.Kv;
using Konsul.Mesh.State.Tables;

namespace Konsul.Mesh.State.Transactions;

/// <summary>Applies <see cref="CompactHistory"/>. Each part drops what its own limit would drop next, so no watch needs to fire.</summary>
internal sealed class CompactionDescriptor : Descriptor
{
    public CompactionDescriptor()
        : base(CompactionJson.Default) => Command<CompactHistory>(68, "compact_history", Apply);

    private static ApplyResult Apply(StateDraft draft, CompactHistory command)
    {
        var kv = draft.Kv;
        switch (command.Part)
        {
            case HistoryPart.PastValues:
                draft.Kv = kv with { History = kv.History.Within(Reduced(kv.History.Bytes)) };
                break;
            case HistoryPart.Tombstones:
                draft.Kv = KvTombstones.Within(kv, Reduced(kv.Tombstones.Count));
                break;
            case HistoryPart.Revisions:
                draft.Tables.Set(HistoryBudgets.Compact(draft.Tables.Get<ConfigHistory>()));
                break;
            default:
                return ApplyResult.Fail(ApplyFailure.Invalid, $"The history has no part {command.Part}.");
        }

        return new();

        static long Reduced(long amount) => amount * 7 / 8;
    }
}

[JsonSourceGenerationOptions(IgnoreReadOnlyProperties = true, RespectNullableAnnotations = true)]
[JsonSerializable(typeof(CompactHistory))]
internal sealed partial class CompactionJson : JsonSerializerContext;
