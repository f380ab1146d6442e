using System.Buffers.Binary;

namespace Konsul.Mesh.State.Snapshots;

/// <summary>Frames and checksums the records of a snapshot.</summary>
/// <param name="lastSection">The highest section ID.</param>
internal sealed class SnapshotWriter(Stream destination, int lastSection)
{
    private readonly ulong[] _counts = new ulong[lastSection];
    private uint _crc = uint.MaxValue;

    /// <summary>The payload of the next record.</summary>
    public RowEncoder Row { get; } = new();

    public void WriteHeader(ulong index)
    {
        Span<byte> header = stackalloc byte[SnapshotFormat.HeaderSize];
        header.Clear();
        SnapshotFormat.Magic.CopyTo(header);
        BinaryPrimitives.WriteUInt32LittleEndian(header[8..], SnapshotFormat.Version);
        BinaryPrimitives.WriteUInt64LittleEndian(header[16..], index);
        BinaryPrimitives.WriteUInt32LittleEndian(header[24..], SnapshotFormat.Crc(header[..24]));
        destination.Write(header);
    }

    public void WriteEnd()
    {
        Row.Numbers(_counts);
        Row.Checksum(_crc);
        WriteRecord(SnapshotFormat.End);
        destination.Flush();
    }

    public void WriteRecord(byte table)
    {
        var payload = Row.Written;
        Span<byte> header = stackalloc byte[SnapshotFormat.RecordHeaderSize];
        header[0] = table;
        BinaryPrimitives.WriteInt32LittleEndian(header[1..], payload.Length);
        BinaryPrimitives.WriteUInt32LittleEndian(header[5..], SnapshotFormat.Crc(payload, SnapshotFormat.Crc(header[..5])));
        destination.Write(header);
        destination.Write(payload);
        if (table != SnapshotFormat.End)
        {
            _counts[table - 1]++;
            _crc = SnapshotFormat.Crc(payload, _crc);
        }

        Row.Clear();
    }
}
