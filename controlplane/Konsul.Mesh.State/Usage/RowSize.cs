using System.Buffers.Binary;

namespace Konsul.Mesh.State.Usage;

/// <summary>
/// What a row counts towards the state's size. It follows from the row's encoding, so it is the same on every server.
/// </summary>
/// <remarks>
/// A row counts as <see cref="HeapWeight"/> times an estimate of its objects on the heap, or as its bytes if those are more. So one number
/// bounds both a snapshot and the heap, on which a restore needs the old and the new state together. Large values are not in the
/// estimate, because a server can keep them in a file.
/// </remarks>
public static class RowSize
{
    public const int HeapWeight = 4;

    /// <summary>A shorter value takes little more memory than a reference to a file would.</summary>
    public const int MinPagedBytes = 256;

    /// <summary>A record's own object, and its places in the maps.</summary>
    private const int RecordOverhead = 128;

    /// <summary>A string's header, and its place in a list or dictionary.</summary>
    private const int StringOverhead = 40;

    /// <summary>A key's row, the headers of its name and value, and its place in the map.</summary>
    private const int KeyOverhead = 176;

    /// <summary>For JSON and other encodings of text, of which each byte becomes a character of two.</summary>
    internal static long OfRecord(ReadOnlySpan<byte> row)
    {
        var stringsWithContent = row.Count("\",\""u8) + row.Count("\":\""u8) - (2 * row.Count("\":\"\""u8));
        return HeapWeight * (RecordOverhead + (2L * row.Length) + ((long)StringOverhead * Math.Max(stringsWithContent, 0)));
    }

    internal static long OfKey(int keyLength, int valueLength)
    {
        var heap = KeyOverhead + (2L * keyLength) + (valueLength < MinPagedBytes ? valueLength : 0);
        return Math.Max(HeapWeight * heap, (long)keyLength + valueLength);
    }

    /// <summary>Close to <see cref="OfKey"/>, for a row that starts with the key and ends with the value.</summary>
    internal static long OfEncodedKey(ReadOnlySpan<byte> row)
    {
        const int FixedFields = 28;
        var keyLength = row.Length < FixedFields ? 0 : Math.Clamp(BinaryPrimitives.ReadInt32LittleEndian(row), 0, row.Length);
        return OfKey(keyLength, Math.Max(row.Length - FixedFields - keyLength, 0));
    }
}
