using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Konsul.Mesh.State.Usage;

namespace Konsul.Mesh.State.Snapshots;

/// <summary>A running sum of row hashes and sizes. A hash covers the section's ID and the encoded row. Not thread-safe.</summary>
/// <param name="isHashing">False sums only the sizes.</param>
internal sealed class RowSum(bool isHashing = true)
{
    private readonly RowEncoder _row = new();

    public bool IsHashing => isHashing;

    public UInt128 Digest { get; set; }

    /// <summary>How the size of each consumer has changed.</summary>
    public Dictionary<Consumer, long> Changes { get; private set; } = [];

    public void Restart(UInt128 digest)
    {
        // Clearing takes as long as the dictionary was ever large.
        const int UsualConsumers = 64;
        Changes = Changes.Count > UsualConsumers ? [] : Changes;
        Changes.Clear();
        Digest = digest;
    }

    public void Add(Consumer consumer, RowSummary row)
    {
        Digest += row.Hash;
        CollectionsMarshal.GetValueRefOrAddDefault(Changes, consumer, out _) += row.Size;
    }

    public void Remove(Consumer consumer, RowSummary row) => Add(consumer, new(UInt128.Zero - row.Hash, -row.Size));

    /// <summary>Hashes a row's snapshot bytes. Only for encodings that are stable across versions, which excludes JSON.</summary>
    /// <param name="record">The record's header, which is written over, and the row.</param>
    public static UInt128 HashRecord(byte section, Span<byte> record)
    {
        var counted = record[(SnapshotFormat.RecordHeaderSize - 8)..];
        BinaryPrimitives.WriteUInt64LittleEndian(counted, section);
        return RowHash.Of(counted);
    }

    /// <summary>For a row whose size follows from its text.</summary>
    public RowSummary Summarize<TKey, TRow>(byte section, Action<RowEncoder, TKey, TRow> write, TKey key, TRow row)
    {
        Encode(section, write, key, row);
        return new(isHashing ? RowHash.Of(_row.Written) : 0, RowSize.OfRecord(_row.Written[sizeof(ulong)..]));
    }

    public UInt128 Hash<TKey, TRow>(byte section, Action<RowEncoder, TKey, TRow> write, TKey key, TRow row)
    {
        if (!isHashing)
            return 0;
        Encode(section, write, key, row);
        return RowHash.Of(_row.Written);
    }

    private void Encode<TKey, TRow>(byte section, Action<RowEncoder, TKey, TRow> write, TKey key, TRow row)
    {
        _row.Clear();
        _row.Numbers(section);
        write(_row, key, row);
    }
}
