using System.Buffers.Binary;

namespace Konsul.Mesh.State.Snapshots;

/// <summary>A running sum of row hashes. Each covers the section's ID and the encoded row. Not thread-safe.</summary>
internal sealed class RowSum
{
    private readonly RowEncoder _row = new();

    public UInt128 Value { get; set; }

    /// <summary>Hashes a row's snapshot bytes. Only for encodings that are stable across versions, which excludes JSON.</summary>
    /// <param name="record">The record's header, which is written over, and the row.</param>
    public static UInt128 HashRecord(byte section, Span<byte> record)
    {
        var counted = record[(SnapshotFormat.RecordHeaderSize - 8)..];
        BinaryPrimitives.WriteUInt64LittleEndian(counted, section);
        return RowHash.Of(counted);
    }

    public UInt128 Hash<TKey, TRow>(byte section, Action<RowEncoder, TKey, TRow> write, TKey key, TRow row)
    {
        _row.Clear();
        _row.Numbers(section);
        write(_row, key, row);
        return RowHash.Of(_row.Written);
    }
}
