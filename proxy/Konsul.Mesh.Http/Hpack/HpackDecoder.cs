using System.Buffers;
using Konsul.Mesh.Http.Frames;

namespace Konsul.Mesh.Http.Hpack;

/// <summary>Decodes the header blocks of one connection into text (RFC 7541). It must see all of them, in order.</summary>
/// <param name="maxListBytes">The size limit of one block's fields, in HTTP/1.1 text form.</param>
/// <param name="maxTableBytes">SETTINGS_HEADER_TABLE_SIZE.</param>
internal sealed class HpackDecoder(int maxListBytes, int maxTableBytes = HpackDecoder.DefaultTableSize)
{
    public const int DefaultTableSize = 4096;

    private static readonly SearchValues<byte> Controls =
        SearchValues.Create([.. Enumerable.Range(0, 0x20).Append(0x7F).Where(c => c != '\t').Select(c => (byte)c)]);

    private readonly HpackTable _table = new(maxTableBytes);
    private HuffmanCache? _cache;

    /// <param name="block">Complete.</param>
    /// <returns>Valid until the next block is decoded on this thread.</returns>
    /// <exception cref="Http2Exception">The block is malformed, which leaves the table unusable.</exception>
    public HeaderList Decode(ReadOnlySpan<byte> block)
    {
        var fields = HeaderList.Begin(maxListBytes);
        while (!block.IsEmpty && IsSizeUpdate(block[0]))
        {
            var size = ReadInteger(ref block, 5);
            _table.Resize(size <= _table.Capacity ? size : throw Malformed());
        }

        while (!block.IsEmpty)
        {
            if (block[0] >= 0x80)
            {
                var line = Find(ReadInteger(ref block, 7), out var field);
                fields.Add(field, line);
            }
            else
            {
                ReadLiteral(ref block, fields);
            }
        }

        return fields;
    }

    private static bool IsSizeUpdate(byte first) => (first & 0xE0) == 0x20;

    private static Http2Exception Malformed() => new(Http2ErrorCode.Compression, "Malformed HPACK header block.");

    private ReadOnlySpan<byte> Find(int index, out HpackField field) =>
        _table.Find(index, out field) is { IsEmpty: false } line ? line : throw Malformed();

    private void ReadLiteral(ref ReadOnlySpan<byte> block, HeaderList fields)
    {
        // The table size changes only at the start of a block.
        var isIndexed = IsSizeUpdate(block[0]) ? throw Malformed() : block[0] >= 0x40;
        var index = ReadInteger(ref block, isIndexed ? 6 : 4);
        var (known, isNameCoded) = (default(HpackField), false);
        var name = index > 0 ? Find(index, out known)[..known.NameLength] : ReadString(ref block, out isNameCoded);
        var value = ReadString(ref block, out var isValueCoded);

        var line = fields.GetSpan(Huffman.GetBufferSize(name.Length + value.Length) + HpackField.Punctuation);
        var nameLength = Copy(name, isNameCoded, line);
        ": "u8.CopyTo(line[nameLength..]);
        var rest = line[(nameLength + 2)..];
        var cache = isValueCoded && !isIndexed && HuffmanCache.Accepts(value) ? _cache ??= new HuffmanCache() : null;
        if (cache is null || !cache.TryGet(value, rest, out var valueLength, out var valueKind))
        {
            valueLength = Copy(value, isValueCoded, rest);
            valueKind = Classify(rest[..valueLength]);
            cache?.Offer(value, rest[..valueLength], valueKind);
        }

        "\r\n"u8.CopyTo(rest[valueLength..]);

        var kind = index > 0 ? known.Kind : FieldNames.Classify(line[..nameLength]);
        var field = new HpackField(0, nameLength, valueLength, kind, valueKind);
        if (isIndexed)
        {
            _table.Insert(field, line[..field.LineLength]);
        }

        fields.Commit(field);
    }

    private static ValueKind Classify(ReadOnlySpan<byte> value) =>
        !value.ContainsAny(Controls) ? ValueKind.Valid : value.ContainsAny("\r\n\0"u8) ? ValueKind.LineEnd : ValueKind.Control;

    private static int Copy(ReadOnlySpan<byte> source, bool isHuffman, Span<byte> destination)
    {
        if (isHuffman)
        {
            return Huffman.Decode(source, destination);
        }

        source.CopyTo(destination);
        return source.Length;
    }

    /// <summary>RFC 7541 section 5.1. No valid index or length needs more than 28 bits.</summary>
    private static int ReadInteger(ref ReadOnlySpan<byte> block, int prefixBits)
    {
        var prefix = (1 << prefixBits) - 1;
        var value = block[0] & prefix;
        block = block[1..];
        return value < prefix ? value : ReadLongInteger(ref block, value);
    }

    private static int ReadLongInteger(ref ReadOnlySpan<byte> block, int value)
    {
        const int MaxShift = 21;
        for (var shift = 0; shift <= MaxShift && !block.IsEmpty; shift += 7)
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

    private static ReadOnlySpan<byte> ReadString(scoped ref ReadOnlySpan<byte> block, out bool isHuffman)
    {
        isHuffman = block.IsEmpty ? throw Malformed() : block[0] >= 0x80;
        var length = ReadInteger(ref block, 7);
        var bytes = length <= block.Length ? block[..length] : throw Malformed();
        block = block[length..];
        return bytes;
    }
}
