namespace Konsul.Mesh.State.Kv;

/// <summary>A KV entry as it is held: smaller than the model's record, which is made on reading.</summary>
/// <param name="value">Never modified. It may be a <see cref="Usage.PagedValue"/>.</param>
/// <param name="flags">Opaque client data.</param>
/// <param name="createIndex">The index that created the key.</param>
/// <param name="modifyIndex">Its last change.</param>
/// <param name="version">Counts the values, from 1.</param>
/// <param name="hold">Null for a key without lock state or TTL.</param>
internal sealed class KvRow(
    ReadOnlyMemory<byte> value, ulong flags, ulong createIndex, ulong modifyIndex, ulong version = 1, KvLockAndTtl? hold = null)
{
    public readonly ReadOnlyMemory<byte> Value = value;
    public readonly ulong Flags = flags;
    public readonly ulong CreateIndex = createIndex;
    public readonly ulong ModifyIndex = modifyIndex;
    public readonly ulong Version = version;
    public readonly KvLockAndTtl? Hold = hold;

    /// <summary>Whether the row fits the original snapshot record format.</summary>
    public bool IsPlain => Version == 1 && Hold is null;

    public string Session => Hold?.Session ?? "";
}
