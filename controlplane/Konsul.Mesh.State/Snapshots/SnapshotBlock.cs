using System.Buffers.Binary;

namespace Konsul.Mesh.State.Snapshots;

/// <summary>Part of a snapshot: complete, checksummed records, followed by the start of the next one.</summary>
internal sealed class SnapshotBlock
{
    private const int UsualSize = 1024 * 1024;

    public byte[] Bytes { get; private set; } = new byte[UsualSize];

    /// <summary>Where <see cref="Bytes"/> starts in the snapshot.</summary>
    public long Offset { get; private set; }

    /// <summary>The number of bytes buffered.</summary>
    public int Filled { get; private set; }

    /// <summary>The offset just past the last complete record.</summary>
    public int End { get; set; }

    /// <summary>The end record was reached; it is not among the records.</summary>
    public bool IsLast { get; set; }

    /// <summary>Starts this block with the previous block's leftover bytes.</summary>
    public void Continue(SnapshotBlock before)
    {
        Bytes = Bytes.Length > UsualSize ? new byte[UsualSize] : Bytes;
        (Offset, Filled, End, IsLast) = (before.Offset + before.End, 0, 0, false);
        var rest = before.Bytes.AsSpan(before.End, before.Filled - before.End);
        Reserve(rest.Length);
        rest.CopyTo(Bytes);
        Filled = rest.Length;
    }

    /// <summary>Grows the block to the minimum size and reads until it is full.</summary>
    /// <returns>False when the source ended before that many.</returns>
    public bool Fill(Stream source, int least)
    {
        Reserve(least);
        Filled += source.ReadAtLeast(Bytes.AsSpan(Filled), Bytes.Length - Filled, throwOnEndOfStream: false);
        return Filled >= least;
    }

    public byte TableAt(int record) => Bytes[record];

    public int LengthAt(int record) => BinaryPrimitives.ReadInt32LittleEndian(Bytes.AsSpan(record + 1));

    private void Reserve(int size)
    {
        if (Bytes.Length < size)
        {
            var larger = new byte[size];
            Bytes.AsSpan(0, Filled).CopyTo(larger);
            Bytes = larger;
        }
    }
}
