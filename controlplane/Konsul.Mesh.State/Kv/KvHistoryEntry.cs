namespace Konsul.Mesh.State.Kv;

/// <summary>A previous value of a key that was overwritten or deleted.</summary>
internal sealed class KvHistoryEntry(ulong version, ReadOnlyMemory<byte> value, ulong flags, ulong modifyIndex, ulong replacedIndex)
{
    public readonly ulong Version = version;
    public readonly ReadOnlyMemory<byte> Value = value;
    public readonly ulong Flags = flags;
    public readonly ulong ModifyIndex = modifyIndex;
    public readonly ulong ReplacedIndex = replacedIndex;

    /// <summary>Cached, because the entry is immutable but is digested again whenever its neighbors change.</summary>
    public UInt128? Digest { get; set; }
}
