namespace Konsul.Mesh.Wire.Footprints;

/// <summary>
/// Enumerates the length-delimited fields of an encoded message, which are its strings and nested messages, without decoding or copying
/// them (https://protobuf.dev/programming-guides/encoding/).
/// </summary>
internal struct EncodedFields(ReadOnlyMemory<byte> message)
{
    private const int MaxVarintLength = 10;

    private ReadOnlyMemory<byte> _rest = message;

    private enum WireType
    {
        Varint = 0,
        Fixed64 = 1,
        LengthDelimited = 2,
        Fixed32 = 5,
    }

    public int Number { get; private set; }

    public ReadOnlyMemory<byte> Value { get; private set; }

    /// <summary>Whether the enumeration has ended at bytes that are no field.</summary>
    public bool IsMalformed { get; private set; }

    /// <summary>The values that a path of field numbers leads to, through any repeated fields on the way.</summary>
    public static IEnumerable<ReadOnlyMemory<byte>> At(ReadOnlyMemory<byte> message, params int[] path) =>
        path.Aggregate((IEnumerable<ReadOnlyMemory<byte>>)[message], (parents, number) => parents.SelectMany(p => Numbered(p, number)));

    public bool MoveNext()
    {
        while (!_rest.IsEmpty)
        {
            var tag = ReadVarint() ?? 0;
            var type = (WireType)(tag & 7);
            ulong? length = type switch
            {
                WireType.Varint => ReadVarint() is null ? null : 0UL,
                WireType.Fixed64 => sizeof(long),
                WireType.Fixed32 => sizeof(int),
                WireType.LengthDelimited => ReadVarint(),
                _ => null,
            };
            if (tag >> 3 is 0 or > int.MaxValue || length is null || length > (ulong)_rest.Length)
            {
                IsMalformed = true;
                return false;
            }

            Number = (int)(tag >> 3);
            Value = _rest[..(int)length];
            _rest = _rest[(int)length..];
            if (type == WireType.LengthDelimited)
            {
                return true;
            }
        }

        return false;
    }

    private static IEnumerable<ReadOnlyMemory<byte>> Numbered(ReadOnlyMemory<byte> message, int number)
    {
        for (var fields = new EncodedFields(message); fields.MoveNext();)
        {
            if (fields.Number == number)
            {
                yield return fields.Value;
            }
        }
    }

    private ulong? ReadVarint()
    {
        var bytes = _rest.Span;
        var value = 0UL;
        for (var i = 0; i < Math.Min(bytes.Length, MaxVarintLength); i++)
        {
            value |= (ulong)(bytes[i] & 0x7F) << (7 * i);
            if (bytes[i] < 0x80)
            {
                _rest = _rest[(i + 1)..];
                return value;
            }
        }

        return null;
    }
}
