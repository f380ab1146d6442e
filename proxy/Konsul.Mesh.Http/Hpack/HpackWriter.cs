using System.Text;

namespace Konsul.Mesh.Http.Hpack;

/// <summary>
/// Encodes a header block without Huffman coding or the dynamic table, so it is valid on any connection and costs both ends little more
/// than a copy. One instance per thread: <see cref="Written"/> is valid until the next <see cref="Begin"/> there.
/// </summary>
public sealed class HpackWriter
{
    [ThreadStatic]
    private static HpackWriter? _ofThread;
    private byte[] _bytes = new byte[4096];
    private int _count;

    public ReadOnlySpan<byte> Written => _bytes.AsSpan(0, _count);

    public static HpackWriter Begin()
    {
        const int MostKept = 64 * 1024;
        if (_ofThread is not { _bytes.Length: <= MostKept } writer)
        {
            _ofThread = writer = new HpackWriter();
        }

        writer._count = 0;
        return writer;
    }

    /// <param name="index">In the <see cref="HpackStaticTable"/>.</param>
    public void WriteKnown(int index) => Room(1)[0] = (byte)(0x80 | index);

    /// <param name="index">The name's index in the <see cref="HpackStaticTable"/>.</param>
    public void WriteKnown(int index, ReadOnlySpan<char> value)
    {
        WriteInteger(index, 4);
        WriteText(value);
    }

    public void Write(string name, ReadOnlySpan<char> value)
    {
        Room(1)[0] = 0;
        WriteInteger(name.Length, 7);
        Ascii.ToLower(name, Room(name.Length), out _);
        WriteText(value);
    }

    /// <summary>Encodes a request head in text form, with Host as the authority.</summary>
    internal void WriteRequest(ReadOnlySpan<byte> head, bool isHttps = false)
    {
        var line = ReadLine(ref head);
        var method = line[..line.IndexOf((byte)' ')];
        if (method.SequenceEqual("POST"u8) || method.SequenceEqual("GET"u8))
        {
            WriteKnown(method[0] == 'G' ? HpackStaticTable.Get : HpackStaticTable.Post);
        }
        else
        {
            WriteLiteral(HpackStaticTable.Get, method);
        }

        WriteKnown(isHttps ? HpackStaticTable.Https : HpackStaticTable.Http);
        WriteLiteral(HpackStaticTable.Path, line[(method.Length + 1)..^" HTTP/1.1".Length]);
        for (var rest = head; !(line = ReadLine(ref rest)).IsEmpty;)
        {
            if (line.Length > "host: ".Length && line[4] == ':' && Ascii.EqualsIgnoreCase(line[..4], "host"u8))
            {
                WriteLiteral(HpackStaticTable.Authority, line["host: ".Length..]);
                break;
            }
        }

        WriteFields(head, skipsHost: true);
    }

    /// <summary>Encodes a response head in text form.</summary>
    internal void WriteResponse(ReadOnlySpan<byte> head)
    {
        var status = ReadLine(ref head).Slice("HTTP/1.1 ".Length, 3);
        if (status.SequenceEqual("200"u8))
        {
            WriteKnown(HpackStaticTable.Status);
        }
        else
        {
            WriteLiteral(HpackStaticTable.Status, status);
        }

        WriteFields(head, skipsHost: false);
    }

    /// <summary>Encodes lines of text with lowercase names, and omits connection-specific fields (RFC 9113 section 8.2.2).</summary>
    internal void WriteFields(ReadOnlySpan<byte> text, bool skipsHost)
    {
        while (ReadLine(ref text) is { IsEmpty: false } line)
        {
            var colon = line.IndexOf((byte)':');
            var value = line[Math.Min(colon + 2, line.Length)..];

            // Most of the work for a literal name is done before the lookup, which needs the name in lower case anyway.
            var start = _count;
            Room(1)[0] = 0;
            WriteInteger(colon, 7);
            var name = Room(colon);
            Ascii.ToLower(line[..colon], name, out _);
            var (index, kind) = FieldNames.Find(name);
            if (kind is FieldKind.Connection or FieldKind.HopByHop || (kind == FieldKind.Host && skipsHost)
                || (kind == FieldKind.Te && !Ascii.EqualsIgnoreCase(value, "trailers"u8)))
            {
                _count = start;
            }
            else if (index > 0)
            {
                _count = start;
                WriteLiteral(index, value);
            }
            else
            {
                WriteBytes(kind == FieldKind.Te ? "trailers"u8 : value);
            }
        }
    }

    /// <returns>Empty at the end of the text, too.</returns>
    private static ReadOnlySpan<byte> ReadLine(scoped ref ReadOnlySpan<byte> text)
    {
        var end = text.IndexOf((byte)'\r');
        if (end < 0)
        {
            return default;
        }

        var line = text[..end];
        text = text[(end + 2)..];
        return line;
    }

    private void WriteLiteral(int index, ReadOnlySpan<byte> value)
    {
        WriteInteger(index, 4);
        WriteBytes(value);
    }

    private void WriteBytes(ReadOnlySpan<byte> bytes)
    {
        WriteInteger(bytes.Length, 7);
        bytes.CopyTo(Room(bytes.Length));
    }

    private void WriteText(ReadOnlySpan<char> text)
    {
        WriteInteger(text.Length, 7);
        Encoding.Latin1.GetBytes(text, Room(text.Length));
    }

    /// <summary>RFC 7541 section 5.1, with zeros before the prefix.</summary>
    private void WriteInteger(int value, int prefixBits)
    {
        var prefix = (1 << prefixBits) - 1;
        if (value >= prefix)
        {
            Room(1)[0] = (byte)prefix;
            for (value -= prefix; value >= 0x80; value >>= 7)
            {
                Room(1)[0] = (byte)(0x80 | value);
            }
        }

        Room(1)[0] = (byte)value;
    }

    private Span<byte> Room(int size)
    {
        if (_bytes.Length - _count < size)
        {
            Array.Resize(ref _bytes, Math.Max(_bytes.Length * 2, _count + size));
        }

        _count += size;
        return _bytes.AsSpan(_count - size, size);
    }
}
