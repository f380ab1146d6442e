using System.Text;
using Konsul.Mesh.Http.Frames;
using Konsul.Mesh.Http.Messages;

namespace Konsul.Mesh.Http.Hpack;

/// <summary>Reads the header blocks of one connection, all of them and in their order (RFC 7541). What comes again refers to the same strings.</summary>
internal sealed class HpackDecoder
{
    /// <summary>What the table counts for each field beyond its text (RFC 7541 section 4.1).</summary>
    private const int Overhead = 32;

    /// <summary>A colon, a space and a line end.</summary>
    private const int BetweenFields = 4;

    /// <summary>The newest last.</summary>
    private readonly List<HeaderField> _table = [];
    private readonly int _maxListBytes;
    private readonly int _maxTableBytes;
    private int _tableBytes;
    private int _limit;

    /// <param name="maxListBytes">Of one block's fields, as HTTP/1.1 would write them.</param>
    /// <param name="maxTableBytes">What the other end may keep here; it knows of the default.</param>
    public HpackDecoder(int maxListBytes, int maxTableBytes = 4096) =>
        (_maxListBytes, _maxTableBytes, _limit) = (maxListBytes, maxTableBytes, maxTableBytes);

    /// <param name="block">Complete.</param>
    /// <param name="fields">Gets what it says.</param>
    /// <returns>False when that is too much; the rest was left out.</returns>
    /// <exception cref="Http2Exception">It is malformed, and so are all that follow.</exception>
    public bool Decode(ReadOnlySpan<byte> block, List<HeaderField> fields)
    {
        fields.Clear();
        while (!block.IsEmpty && (block[0] & 0xE0) == 0x20)
        {
            Resize(ReadInteger(ref block, 5));
        }

        var size = 0L;
        while (!block.IsEmpty)
        {
            var field = ReadField(ref block);
            size += field.Name.Length + field.Value.Length + BetweenFields;
            if (size <= _maxListBytes)
            {
                fields.Add(field);
            }
        }

        return size <= _maxListBytes;
    }

    private static int SizeOf(HeaderField field) => field.Name.Length + field.Value.Length + Overhead;

    private static Http2Exception Malformed() => new(Http2ErrorCode.Compression, "Malformed HPACK header block.");

    private HeaderField ReadField(ref ReadOnlySpan<byte> block)
    {
        var first = block[0];
        if (first >= 0x80)
        {
            return Find(ReadInteger(ref block, 7));
        }

        if (first is >= 0x20 and < 0x40)
        {
            // The table changes between blocks only.
            throw Malformed();
        }

        var isKept = first >= 0x40;
        var index = ReadInteger(ref block, isKept ? 6 : 4);
        var name = index > 0 ? Find(index).Name : ReadText(ref block);
        var field = new HeaderField(name, ReadText(ref block));
        if (isKept)
        {
            Keep(field);
        }

        return field;
    }

    private HeaderField Find(int index)
    {
        var kept = index - HpackStaticTable.Fields.Length;
        return index == 0 || kept > _table.Count ? throw Malformed()
            : kept <= 0 ? HpackStaticTable.Fields[index - 1]
            : _table[^kept];
    }

    private void Keep(HeaderField field)
    {
        // One that is larger than the table empties it.
        _tableBytes += SizeOf(field);
        _table.Add(field);
        Evict();
    }

    private void Resize(int bytes)
    {
        _limit = bytes <= _maxTableBytes ? bytes : throw Malformed();
        Evict();
    }

    private void Evict()
    {
        var count = 0;
        for (; _tableBytes > _limit; count++)
        {
            _tableBytes -= SizeOf(_table[count]);
        }

        _table.RemoveRange(0, count);
    }

    /// <summary>RFC 7541 section 5.1. Nothing that is larger than 28 bits means anything here.</summary>
    private static int ReadInteger(ref ReadOnlySpan<byte> block, int prefixBits)
    {
        const int MostBits = 21;
        var prefix = (1 << prefixBits) - 1;
        var value = block[0] & prefix;
        block = block[1..];
        if (value < prefix)
        {
            return value;
        }

        for (var shift = 0; shift <= MostBits && !block.IsEmpty; shift += 7)
        {
            var next = block[0];
            block = block[1..];
            value += (next & 0x7F) << shift;
            if (next < 0x80)
            {
                return value;
            }
        }

        throw Malformed();
    }

    private static string ReadText(ref ReadOnlySpan<byte> block)
    {
        if (block.IsEmpty)
        {
            throw Malformed();
        }

        var isHuffman = block[0] >= 0x80;
        var length = ReadInteger(ref block, 7);
        if (length > block.Length)
        {
            throw Malformed();
        }

        var bytes = block[..length];
        block = block[length..];
        return isHuffman ? Huffman.Decode(bytes) : Encoding.Latin1.GetString(bytes);
    }
}
