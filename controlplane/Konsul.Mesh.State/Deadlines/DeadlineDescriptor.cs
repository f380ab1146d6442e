using System.Text.Json.Serialization;
using Konsul.Mesh.State.Collections;
using Konsul.Mesh.State.Snapshots;
using Konsul.Mesh.State.Tables;

namespace Konsul.Mesh.State.Deadlines;

internal sealed class DeadlineDescriptor : Table<DeadlineTable>
{
    public DeadlineDescriptor()
        : base(DeadlineTable.Empty, DeadlineJson.Default)
    {
        Command<Expire>(35, "expire", DeadlineCommands.Apply);

        Map(32, "Deadlines", t => t.Rows, Write, Read, (_, map) => new(map));
    }

    private static void Write(RowEncoder record, CompositeKey _, Deadline deadline) =>
        record.Text(deadline.Key).Numbers((ulong)deadline.Kind, (ulong)deadline.After.Ticks, deadline.Since);

    private static KeyValuePair<CompositeKey, Deadline> Read(RowDecoder record)
    {
        var (key, kind) = (record.Text(), (DeadlineKind)record.Number());
        return new(DeadlineTable.KeyOf(kind, key), new(kind, key, TimeSpan.FromTicks((long)record.Number()), record.Number()));
    }
}

internal static class DeadlineDraft
{
    extension(StateDraft draft)
    {
        public DeadlineTable Deadlines { get => draft.Tables.Get<DeadlineTable>(); set => draft.Tables.Set(value); }
    }
}

[JsonSourceGenerationOptions(IgnoreReadOnlyProperties = true, RespectNullableAnnotations = true)]
[JsonSerializable(typeof(Expire))]
internal sealed partial class DeadlineJson : JsonSerializerContext;
