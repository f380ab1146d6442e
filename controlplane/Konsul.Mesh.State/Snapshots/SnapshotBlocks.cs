using System.Buffers.Binary;

namespace Konsul.Mesh.State.Snapshots;

/// <summary>Reads a snapshot in blocks and verifies their integrity without decoding rows.</summary>
/// <param name="names">The known sections, by ID.</param>
internal sealed class SnapshotBlocks(Stream source, IReadOnlyDictionary<int, string> names)
{
    private readonly ulong[] _counts = new ulong[names.Keys.Max()];
    private uint _version;
    private uint _crc = uint.MaxValue;

    /// <summary>Must be called first.</summary>
    /// <param name="into">Receives any bytes read past the header.</param>
    /// <returns>The applied index.</returns>
    /// <exception cref="SnapshotDamagedException">The header is corrupt or unsupported.</exception>
    public ulong ReadHeader(SnapshotBlock into)
    {
        if (!into.Fill(source, SnapshotFormat.HeaderSize))
        {
            throw new SnapshotDamagedException(0, "the header is truncated.");
        }

        ReadOnlySpan<byte> header = into.Bytes.AsSpan(0, SnapshotFormat.HeaderSize);
        into.End = SnapshotFormat.HeaderSize;
        if (!header[..8].SequenceEqual(SnapshotFormat.Magic))
        {
            throw new SnapshotDamagedException(0, "this is not a snapshot (wrong magic number).");
        }

        if (BinaryPrimitives.ReadUInt32LittleEndian(header[24..]) != SnapshotFormat.Crc(header[..24]))
        {
            throw new SnapshotDamagedException(0, "header checksum mismatch.");
        }

        _version = BinaryPrimitives.ReadUInt32LittleEndian(header[8..]);
        return _version is SnapshotFormat.Version or SnapshotFormat.SecondVersion or SnapshotFormat.FirstVersion
            ? BinaryPrimitives.ReadUInt64LittleEndian(header[16..])
            : throw new SnapshotDamagedException(8,
                $"unsupported format version {_version}; this server reads up to version {SnapshotFormat.Version}.");
    }

    /// <summary>Reads the block after <paramref name="before"/> without modifying that one.</summary>
    /// <exception cref="SnapshotDamagedException">Gives the offset of the first corrupt record.</exception>
    public void Read(SnapshotBlock before, SnapshotBlock into)
    {
        into.Continue(before);
        while (Verify(into))
        {
        }
    }

    /// <summary>Verifies the next record of a block, and reads it first if it would be the only one.</summary>
    /// <returns>False when the block is done.</returns>
    private bool Verify(SnapshotBlock block)
    {
        var at = block.End;
        if (!Has(block, SnapshotFormat.RecordHeaderSize, "a record header"))
        {
            return false;
        }

        var (table, length) = (block.TableAt(at), block.LengthAt(at));
        var name = table == SnapshotFormat.End ? "End" : names.GetValueOrDefault(table);
        if (length is < 0 or > SnapshotFormat.MaxPayload || name is null)
        {
            throw new SnapshotDamagedException(block.Offset + at, $"invalid record: table {table}, length {length}.");
        }

        if (!Has(block, SnapshotFormat.RecordHeaderSize + length, $"a record of {name}"))
        {
            return false;
        }

        ReadOnlySpan<byte> header = block.Bytes.AsSpan(at, SnapshotFormat.RecordHeaderSize);
        ReadOnlySpan<byte> payload = block.Bytes.AsSpan(at + SnapshotFormat.RecordHeaderSize, length);
        if (SnapshotFormat.Crc(payload, SnapshotFormat.Crc(header[..5])) != BinaryPrimitives.ReadUInt32LittleEndian(header[5..]))
        {
            throw new SnapshotDamagedException(block.Offset + at, $"checksum mismatch in a record of {name}.");
        }

        if (table == SnapshotFormat.End)
        {
            CheckEnd(block, payload);
            block.IsLast = true;
            return false;
        }

        _crc = SnapshotFormat.Crc(payload, _crc);
        _counts[table - 1]++;
        block.End += SnapshotFormat.RecordHeaderSize + length;
        return true;
    }

    /// <returns>False if the bytes are not buffered and the block can end here.</returns>
    private bool Has(SnapshotBlock block, int size, string what)
    {
        if (block.Filled - block.End >= size)
        {
            return true;
        }

        return block.End == 0
            ? block.Fill(source, size) ? true : throw new SnapshotDamagedException(block.Offset, $"{what} is truncated.")
            : false;
    }

    private void CheckEnd(SnapshotBlock block, ReadOnlySpan<byte> payload)
    {
        var start = block.Offset + block.End;
        var tables = _version switch
        {
            SnapshotFormat.FirstVersion => SnapshotFormat.FirstTables,
            SnapshotFormat.SecondVersion => SnapshotFormat.SecondTables,
            _ => Math.Clamp((payload.Length - 4) / 8, SnapshotFormat.SecondTables, _counts.Length),
        };
        if (payload.Length != (8 * tables) + 4)
        {
            throw new SnapshotDamagedException(start, "the end record has the wrong size.");
        }

        for (var i = 0; i < _counts.Length; i++)
        {
            var count = i < tables ? BinaryPrimitives.ReadUInt64LittleEndian(payload[(8 * i)..]) : 0;
            if (count != _counts[i])
            {
                var name = names.GetValueOrDefault(i + 1, $"{i + 1}");
                throw new SnapshotDamagedException(start, $"expected {count} records of {name}, found {_counts[i]}.");
            }
        }

        if (BinaryPrimitives.ReadUInt32LittleEndian(payload[(8 * tables)..]) != _crc)
        {
            throw new SnapshotDamagedException(start, "the overall checksum does not match.");
        }

        var end = block.End + SnapshotFormat.RecordHeaderSize + payload.Length;
        if (block.Filled > end || source.ReadByte() >= 0)
        {
            throw new SnapshotDamagedException(block.Offset + end, "unexpected data after the end record.");
        }
    }
}
