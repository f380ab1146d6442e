using System.Buffers.Binary;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Konsul.Mesh.State.Usage;

namespace Konsul.Mesh.State.Snapshots;

/// <summary>Reads the fields that <see cref="RowEncoder"/> wrote, in the same order.</summary>
/// <param name="stateSize">The size of the rows that were read so far.</param>
internal ref struct RowDecoder(ReadOnlySpan<byte> payload, StateMemory memory, long stateSize)
{
    private static readonly UTF8Encoding Utf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    public ReadOnlySpan<byte> Rest { get; private set; } = payload;

    public readonly StateMemory Memory => memory;

    /// <summary>The rest of the row, as a value that may be paged out.</summary>
    public readonly ReadOnlyMemory<byte> Value() => memory.PageOut(Rest, stateSize)?.Memory ?? Rest.ToArray();

    public readonly T Json<T>(JsonTypeInfo<T> type) => JsonSerializer.Deserialize(Rest, type) ?? throw new FormatException("null");

    public string Text()
    {
        var size = BinaryPrimitives.ReadInt32LittleEndian(Rest);
        var text = Utf8.GetString(Rest.Slice(4, size));
        Rest = Rest[(4 + size)..];
        return text;
    }

    public ulong Number()
    {
        var number = BinaryPrimitives.ReadUInt64LittleEndian(Rest);
        Rest = Rest[8..];
        return number;
    }
}
