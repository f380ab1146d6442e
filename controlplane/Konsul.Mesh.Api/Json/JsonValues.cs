using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Konsul.Mesh.Api.Errors;

namespace Konsul.Mesh.Api.Json;

/// <summary>Readers for field values. A type mismatch throws an error that names the field and the expected type.</summary>
public static class JsonValues
{
    public delegate TItem ItemReader<out TItem>(ref Utf8JsonReader reader, string path);

    public static string String(ref Utf8JsonReader reader, string path)
    {
        if (reader.TokenType != JsonTokenType.String)
            throw Wrong(ref reader, path, "a string");
        return reader.GetString()!;
    }

    public static bool Bool(ref Utf8JsonReader reader, string path) => reader.TokenType switch
    {
        JsonTokenType.True => true,
        JsonTokenType.False => false,
        _ => throw Wrong(ref reader, path, "true or false"),
    };

    public static int Int(ref Utf8JsonReader reader, string path) =>
        reader.TokenType == JsonTokenType.Number && reader.TryGetInt32(out var value)
            ? value
            : throw Wrong(ref reader, path, "an integer");

    public static ulong UInt64(ref Utf8JsonReader reader, string path) =>
        reader.TokenType == JsonTokenType.Number && reader.TryGetUInt64(out var value)
            ? value
            : throw Wrong(ref reader, path, "a non-negative integer");

    /// <summary>A port: 0 (none) to 65535.</summary>
    public static int Port(ref Utf8JsonReader reader, string path)
    {
        var port = Int(ref reader, path);
        return port is >= 0 and <= 65535 ? port : throw new DecodeException(
            $"field \"{path}\" must be a port between 0 and 65535, got {port}");
    }

    /// <summary>An integer from 0 to 1,000,000.</summary>
    public static int Count(ref Utf8JsonReader reader, string path)
    {
        var count = Int(ref reader, path);
        return count is >= 0 and <= 1_000_000 ? count : throw new DecodeException(
            $"field \"{path}\" must be between 0 and 1000000, got {count}");
    }

    public static TimeSpan Duration(ref Utf8JsonReader reader, string path)
    {
        var value = TimeSpan.Zero;
        var good = reader.TokenType switch
        {
            JsonTokenType.String => reader.GetString() is var text && (text!.Length == 0 || GoDuration.TryParse(text, out value)),

            // Round up to a whole tick, so that a tiny duration does not become zero (unset).
            JsonTokenType.Number => reader.TryGetInt64(out var nanoseconds)
                && (value = TimeSpan.FromTicks((nanoseconds / 100) + (nanoseconds % 100 > 0 ? 1 : 0))) >= TimeSpan.MinValue,
            _ => false,
        };
        if (!good && reader.TokenType == JsonTokenType.String)
            throw new DecodeException(
                $"field \"{path}\": invalid duration \"{Shown(reader.GetString()!)}\", expected a string such as \"10s\" or nanoseconds");
        if (!good)
            throw Wrong(ref reader, path, "a duration such as \"10s\" or nanoseconds");
        return value >= TimeSpan.Zero && value <= TimeSpan.FromDays(36500)
            ? value
            : throw new DecodeException($"field \"{path}\" must be a duration between 0 and 100 years");
    }

    public static byte[] Bytes(ref Utf8JsonReader reader, string path) =>
        reader.TokenType == JsonTokenType.String && reader.TryGetBytesFromBase64(out var bytes) ? bytes : throw Wrong(ref reader, path, "base64");

    public static ImmutableArray<string> Strings(ref Utf8JsonReader reader, string path) => List(ref reader, path, String);

    public static ImmutableArray<TItem> List<TItem>(ref Utf8JsonReader reader, string path, ItemReader<TItem> read)
    {
        if (reader.TokenType != JsonTokenType.StartArray)
            throw Wrong(ref reader, path, "a list");
        var items = ImmutableArray.CreateBuilder<TItem>();
        while (reader.Read() && reader.TokenType != JsonTokenType.EndArray)
            items.Add(read(ref reader, string.Create(CultureInfo.InvariantCulture, $"{path}[{items.Count}]")));
        return items.ToImmutable();
    }

    /// <summary>An object with user-defined keys, whose case is preserved.</summary>
    public static ImmutableSortedDictionary<string, TItem> Map<TItem>(ref Utf8JsonReader reader, string path, ItemReader<TItem> read)
    {
        if (reader.TokenType != JsonTokenType.StartObject)
            throw Wrong(ref reader, path, "an object");
        var map = ImmutableSortedDictionary.CreateBuilder<string, TItem>(StringComparer.Ordinal);
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            var name = reader.GetString()!;
            reader.Read();
            map[name] = read(ref reader, $"{path}.{Shown(name)}");
        }

        return map.ToImmutable();
    }

    public static ImmutableSortedDictionary<string, string> StringMap(ref Utf8JsonReader reader, string path) => Map(ref reader, path, String);

    /// <summary>The object as compact JSON, for values that are stored uninterpreted.</summary>
    public static string Raw(ref Utf8JsonReader reader, string path)
    {
        if (reader.TokenType != JsonTokenType.StartObject)
            throw Wrong(ref reader, path, "an object");
        using var document = JsonDocument.ParseValue(ref reader);
        return JsonSerializer.Serialize(document.RootElement, JsonText.Default.JsonElement);
    }

    /// <summary>Skips an object, and returns its position in the input.</summary>
    public static Range ObjectRange(ref Utf8JsonReader reader, string path)
    {
        if (reader.TokenType != JsonTokenType.StartObject)
            throw Wrong(ref reader, path, "an object");
        var start = (int)reader.TokenStartIndex;
        reader.Skip();
        return start..(int)reader.BytesConsumed;
    }

    public static DecodeException Wrong(ref Utf8JsonReader reader, string path, string wanted)
    {
        var got = reader.TokenType switch
        {
            JsonTokenType.String => $"the string \"{Shown(reader.GetString()!)}\"",
            JsonTokenType.Number => $"the number {Shown(Encoding.ASCII.GetString(reader.ValueSpan))}",
            JsonTokenType.True or JsonTokenType.False => "a boolean",
            JsonTokenType.StartArray => "a list",
            JsonTokenType.StartObject => "an object",
            _ => "null",
        };
        return new DecodeException(path.Length == 0 ? $"expected {wanted}, got {got}" : $"field \"{path}\" must be {wanted}, got {got}");
    }

    /// <summary>Truncates untrusted text and replaces control characters, for responses and logs.</summary>
    public static string Shown(string text) => DisplayText.Of(text);
}
