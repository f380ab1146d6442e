using System.Buffers;
using System.Buffers.Binary;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Konsul.Mesh.State.Usage;

namespace Konsul.Mesh.State.Snapshots;

/// <summary>Encodes one row for snapshots and the state digest. Not thread-safe: the buffer is reused.</summary>
internal sealed class RowEncoder
{
    private readonly ArrayBufferWriter<byte> _bytes = new();

    public ReadOnlySpan<byte> Written => _bytes.WrittenSpan;

    public void Clear() => _bytes.ResetWrittenCount();

    public void Json<T>(T value, JsonTypeInfo<T> type)
    {
        using var json = new Utf8JsonWriter(_bytes);
        JsonSerializer.Serialize(json, value, type);
    }

    public void Bytes(ReadOnlyMemory<byte> bytes)
    {
        var destination = _bytes.GetSpan(bytes.Length)[..bytes.Length];
        if (PagedValue.Behind(bytes) is { } paged)
            paged.CopyTo(destination);
        else
            bytes.Span.CopyTo(destination);
        _bytes.Advance(bytes.Length);
    }

    public RowEncoder Text(string text)
    {
        var size = Encoding.UTF8.GetByteCount(text);
        var span = _bytes.GetSpan(4 + size);
        BinaryPrimitives.WriteInt32LittleEndian(span, size);
        Encoding.UTF8.GetBytes(text, span[4..]);
        _bytes.Advance(4 + size);
        return this;
    }

    public RowEncoder Numbers(params ReadOnlySpan<ulong> numbers)
    {
        foreach (var number in numbers)
        {
            BinaryPrimitives.WriteUInt64LittleEndian(_bytes.GetSpan(8), number);
            _bytes.Advance(8);
        }

        return this;
    }

    public void Checksum(uint crc)
    {
        BinaryPrimitives.WriteUInt32LittleEndian(_bytes.GetSpan(4), crc);
        _bytes.Advance(4);
    }
}
