using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Konsul.Mesh.Api.Errors;

namespace Konsul.Mesh.Api.Json;

/// <summary>
/// Decodes a request's body into its type, by the rules of <see cref="CanonicalRequest"/>. As in Consul, the content type is ignored.
/// Unlike Consul, it rejects trailing data, which is always a mistake. Each method throws a <see cref="DecodeException"/> for a bad body.
/// </summary>
public static class RequestJson
{
    private const int MaxDepth = 16;
    private const int MaxLargeDepth = 64;

    private delegate void Rewrite(CanonicalRequest json, ref Utf8JsonReader reader);

    /// <summary>A <c>null</c> body keeps every default, like a null field.</summary>
    public static T Decode<T>(this JsonTypeInfo<T> type, ReadOnlySpan<byte> body) =>
        ReadWithinLimits(type, body, (json, ref reader) => json.WriteBody(ref reader, type));

    /// <summary>Without the limit on objects and lists, for a type that skips its large fields with <see cref="ObjectRanges"/>.</summary>
    public static T DecodeLarge<T>(this JsonTypeInfo<T> type, ReadOnlySpan<byte> body) =>
        Read(type, body, MaxLargeDepth, (json, ref reader) => json.Write(ref reader, type));

    /// <summary>A body that is a list of objects.</summary>
    /// <param name="max">The maximum number of items.</param>
    /// <param name="tooMany">Creates the exception for too many items.</param>
    public static List<T> DecodeList<T>(this JsonTypeInfo<List<T>> type, ReadOnlySpan<byte> body, int max, Func<int, Exception> tooMany)
    {
        return ReadWithinLimits(type, body, (json, ref reader) =>
        {
            var count = json.WriteListBody(ref reader, type, max);
            if (count > max)
            {
                throw tooMany(count);
            }
        });
    }

    /// <summary>
    /// Checking the limits takes a pass over the body, which most bodies do not need: they have too few brackets to exceed the number
    /// of objects and lists, and the reader itself stops at too deep a level. The check then only names the cause.
    /// </summary>
    private static T ReadWithinLimits<T>(JsonTypeInfo<T> type, ReadOnlySpan<byte> body, Rewrite rewrite)
    {
        var brackets = body.Count((byte)'{') + body.Count((byte)'[');
        if (brackets > JsonLimits.MaxContainers)
        {
            CheckLimits(body);
        }

        try
        {
            return Read(type, body, MaxDepth, rewrite);
        }
        catch (DecodeException)
        {
            CheckLimits(body);
            throw;
        }
    }

    private static void CheckLimits(ReadOnlySpan<byte> body)
    {
        if (JsonLimits.Check(body, MaxDepth) is { } exceeded)
        {
            throw new DecodeException(exceeded);
        }
    }

    private static T Read<T>(JsonTypeInfo<T> type, ReadOnlySpan<byte> body, int maxDepth, Rewrite rewrite)
    {
        using var canonical = new PooledBuffer(body.Length);
        WriteCanonical(canonical, body, maxDepth, rewrite);
        try
        {
            return JsonSerializer.Deserialize(canonical.Written, type)!;
        }
        catch (FieldException e)
        {
            throw e.WithPath();
        }
    }

    private static void WriteCanonical(PooledBuffer canonical, ReadOnlySpan<byte> body, int maxDepth, Rewrite rewrite)
    {
        using var writer = new Utf8JsonWriter(canonical, JsonOutput.Compact);
        try
        {
            var reader = new Utf8JsonReader(body, new JsonReaderOptions { MaxDepth = maxDepth });
            reader.Read();
            rewrite(new CanonicalRequest(writer), ref reader);
            if (reader.Read())
            {
                throw new DecodeException("unexpected data after the JSON value");
            }
        }
        catch (JsonException e)
        {
            throw new DecodeException(body.IsEmpty ? "EOF" : $"invalid JSON at line {e.LineNumber + 1}, byte {e.BytePositionInLine}");
        }
        catch (InvalidOperationException)
        {
            // The reader throws this for invalid UTF-8.
            throw new DecodeException("a string is not valid UTF-8");
        }
    }
}
