using System.Buffers;
using System.Text;

namespace Konsul.Mesh.Proxy.Core.ExternalAuthorization;

/// <summary>Writes one protobuf message. Generated classes would add Envoy's descriptors to the native binary.</summary>
internal sealed class ProtoWriter
{
    private readonly ArrayBufferWriter<byte> _bytes = new(64);

    public ReadOnlySpan<byte> Written => _bytes.WrittenSpan;

    public ProtoWriter Add(int field, long value) => Varint(field << 3).Varint(value);

    public ProtoWriter Add(int field, string? value) => value is null ? this : Add(field, Encoding.UTF8.GetBytes(value));

    public ProtoWriter Add(int field, ProtoWriter message) => Add(field, message.Written);

    public ProtoWriter Add(int field, ReadOnlySpan<byte> value)
    {
        Varint((field << 3) | 2).Varint(value.Length);
        value.CopyTo(_bytes.GetSpan(value.Length));
        _bytes.Advance(value.Length);
        return this;
    }

    private ProtoWriter Varint(long value)
    {
        var rest = (ulong)value;
        for (; rest > 0x7F; rest >>= 7)
            _bytes.Write([(byte)(rest | 0x80)]);
        _bytes.Write([(byte)rest]);
        return this;
    }
}
