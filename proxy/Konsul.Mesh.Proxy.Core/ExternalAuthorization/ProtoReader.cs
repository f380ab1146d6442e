using System.Text;

namespace Konsul.Mesh.Proxy.Core.ExternalAuthorization;

/// <summary>Reads the fields of one protobuf message. Malformed input throws <see cref="InvalidDataException"/>.</summary>
internal sealed class ProtoReader(ReadOnlyMemory<byte> bytes)
{
    private const int Varint = 0;
    private const int Fixed64 = 1;
    private const int Delimited = 2;
    private const int Fixed32 = 5;

    public ReadOnlyMemory<byte> Bytes => bytes;

    /// <summary>One character per byte, as the proxy holds header values.</summary>
    public string Latin1 => Encoding.Latin1.GetString(bytes.Span);

    public string Utf8 => Encoding.UTF8.GetString(bytes.Span);

    /// <summary>A message or a string; empty if it is absent. Of a repeated one, the last.</summary>
    public ProtoReader this[int field] => All(field).LastOrDefault() ?? new(default);

    public IEnumerable<ProtoReader> All(int field) => Find(field, Delimited).Select(f => new ProtoReader(f.Content));

    public ulong Number(int field) => Find(field, Varint).LastOrDefault().Number;

    private IEnumerable<(ulong Number, ReadOnlyMemory<byte> Content)> Find(int field, int expected)
    {
        for (var at = 0; at < bytes.Length;)
        {
            var tag = ReadVarint(ref at);
            var (isWanted, type) = (tag >> 3 == (ulong)field, (int)(tag & 7));
            var number = type is Varint or Delimited ? ReadVarint(ref at) : 0;
            var length = type switch { Varint => 0UL, Fixed64 => 8UL, Fixed32 => 4UL, Delimited => number, _ => ulong.MaxValue };
            if (tag >> 3 == 0 || length > (ulong)(bytes.Length - at) || (isWanted && type != expected))
                throw new InvalidDataException("invalid protobuf field");
            if (isWanted)
                yield return (number, bytes.Slice(at, (int)length));
            at += (int)length;
        }
    }

    private ulong ReadVarint(ref int at)
    {
        var value = 0UL;
        for (var shift = 0; shift < 64 && at < bytes.Length; shift += 7)
        {
            var next = bytes.Span[at++];
            value |= (ulong)(next & 0x7F) << shift;
            if (next < 0x80)
                return value;
        }

        throw new InvalidDataException("invalid protobuf varint");
    }
}
