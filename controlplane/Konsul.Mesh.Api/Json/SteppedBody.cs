using System.Buffers;
using System.Collections;
using System.Text.Json;

namespace Konsul.Mesh.Api.Json;

/// <summary>
/// A response body that is written a step at a time, such as a list by its items, so that it is never in memory as a whole. It may be
/// started more than once, so writing it must have no other effect.
/// </summary>
/// <param name="Write">An iterator that yields between two steps. What it yields is ignored.</param>
public sealed record SteppedBody(Func<IBufferWriter<byte>, IEnumerable> Write)
{
    private const int SliceBytes = 1024 * 1024;

    /// <summary>Called if the headers go out before the last step, to learn what they must say about the steps to come.</summary>
    public Action? LookAhead { get; init; }

    public static SteppedBody Of(ReadOnlyMemory<byte> bytes) => new(output => Slices(bytes, output));

    /// <summary>A JSON document. An indented one ends with a line break.</summary>
    public static SteppedBody OfJson(Func<Utf8JsonWriter, IEnumerable> write, bool isIndented) =>
        new(output => Document(write, isIndented, output));

    /// <summary>Writes all steps at once.</summary>
    /// <returns>Null if the body is longer than <paramref name="maxBytes"/>.</returns>
    public byte[]? ToArray(long maxBytes = long.MaxValue)
    {
        using var buffer = new PooledBuffer(0);
        foreach (var _ in Write(buffer))
        {
            if (buffer.Written.Length > maxBytes)
            {
                return null;
            }
        }

        return buffer.Written.Length > maxBytes ? null : buffer.Written.ToArray();
    }

    private static IEnumerable Slices(ReadOnlyMemory<byte> bytes, IBufferWriter<byte> output)
    {
        for (; bytes.Length > SliceBytes; bytes = bytes[SliceBytes..])
        {
            output.Write(bytes.Span[..SliceBytes]);
            yield return null;
        }

        output.Write(bytes.Span);
    }

    private static IEnumerable Document(Func<Utf8JsonWriter, IEnumerable> write, bool isIndented, IBufferWriter<byte> output)
    {
        using var writer = new Utf8JsonWriter(output, isIndented ? JsonOutput.Pretty : JsonOutput.Compact);
        foreach (var step in write(writer))
        {
            writer.Flush();
            yield return step;
        }

        writer.Flush();
        if (isIndented)
        {
            output.Write("\n"u8);
        }
    }
}
