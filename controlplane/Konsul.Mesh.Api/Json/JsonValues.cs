using System.Text.Json;
using Konsul.Mesh.Api.Errors;

namespace Konsul.Mesh.Api.Json;

/// <summary>Readers for field values. A type mismatch throws an error that names the field and the expected type.</summary>
public static class JsonValues
{
    public static string String(ref Utf8JsonReader reader, FieldPath path)
    {
        Require(ref reader, JsonTokenType.String, path, "a string");
        return reader.GetString()!;
    }

    public static int Int(ref Utf8JsonReader reader, FieldPath path) =>
        reader.TokenType == JsonTokenType.Number && reader.TryGetInt32(out var value)
            ? value
            : throw Wrong(ref reader, path, "an integer");

    public static TimeSpan Duration(ref Utf8JsonReader reader, FieldPath path)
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

    /// <summary>The object as compact JSON, for values that are stored uninterpreted.</summary>
    public static string Raw(ref Utf8JsonReader reader, FieldPath path)
    {
        Require(ref reader, JsonTokenType.StartObject, path, "an object");
        using var document = JsonDocument.ParseValue(ref reader);
        return JsonSerializer.Serialize(document.RootElement, JsonText.Default.JsonElement);
    }

    public static void Require(ref Utf8JsonReader reader, JsonTokenType token, FieldPath path, string wanted)
    {
        if (reader.TokenType != token)
            throw Wrong(ref reader, path, wanted);
    }

    /// <summary>Truncates untrusted text and replaces control characters, for responses and logs.</summary>
    public static string Shown(string text) => DisplayText.Of(text);

    private static DecodeException Wrong(ref Utf8JsonReader reader, FieldPath path, string wanted) =>
        new(CanonicalJson.Mismatch(ref reader, path.ToString(), wanted));
}
