using System.Globalization;
using System.Text.Json;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Server.Features.Vault;

/// <summary>
/// The JSON body of a request to Vault's API. <c>vault write</c> sends every value as a string, so numbers, booleans and lists may be
/// strings. An absent or null field is null. Errors name the field and never quote a value.
/// </summary>
internal sealed class VaultRequest
{
    private static readonly TimeSpan MaxDuration = TimeSpan.FromDays(3650);
    private static readonly JsonDocumentOptions Options = new() { AllowDuplicateProperties = false, MaxDepth = 32 };
    private readonly JsonElement _body;

    private VaultRequest(JsonElement body, string[] fields)
    {
        _body = body;
        foreach (var property in body.EnumerateObject())
        {
            if (!fields.Contains(property.Name) && property.Value.ValueKind != JsonValueKind.Null)
            {
                throw ApiException.BadRequest(
                    $"The field \"{JsonValues.Shown(property.Name)}\" is not supported; the fields are: {string.Join(", ", fields)}");
            }
        }
    }

    /// <exception cref="ApiException">400: the body is not a JSON object, or has a field other than these.</exception>
    public static async Task<VaultRequest> ReadAsync(ApiContext context, params string[] fields)
    {
        var bytes = await context.BodyAsync();
        try
        {
            var text = UnicodeText.Decode(bytes);
            var isAbsent = text.AsSpan().Trim(" \t\r\n") is "" or "null";
            var body = JsonElement.Parse(isAbsent ? "{}" : text, Options);
            DecodeStrings(body);
            return body.ValueKind == JsonValueKind.Object
                ? new VaultRequest(body, fields)
                : throw ApiException.BadRequest("The request body must be a JSON object");
        }
        catch (JsonException e)
        {
            throw ApiException.BadRequest(e.LineNumber is { } line
                ? $"The request body is not valid JSON, or is nested too deeply: line {line + 1}, column {e.BytePositionInLine + 1}"
                : "The request body has a duplicate field");
        }
        catch (Exception e) when (e is ConfigFileException or InvalidOperationException)
        {
            throw ApiException.BadRequest("The request body is not valid UTF-8; encode binary values as base64");
        }
    }

    public JsonElement? Object(string name) => Field(name) is not { } value ? null
        : value.ValueKind == JsonValueKind.Object ? value
        : throw Invalid(name, "an object");

    /// <summary>An object with some of these fields; an empty one if it is absent.</summary>
    public VaultRequest Nested(string name, params string[] fields) => new(Object(name) ?? JsonElement.Parse("{}"), fields);

    public string? Text(string name) => Field(name) is { } value ? Scalar(name, value) : null;

    public string Required(string name) => Text(name) is { Length: > 0 } text ? text : throw Invalid(name, "set");

    public bool? Flag(string name) => Text(name)?.ToLowerInvariant() switch
    {
        null => null,
        "true" or "1" => true,
        "false" or "0" or "" => false,
        _ => throw Invalid(name, "true or false"),
    };

    /// <summary>Not negative.</summary>
    public int? Number(string name) => Text(name) is { } text ? WholeNumber(name, text) : null;

    /// <summary>Seconds, days ("30d") or a Go duration.</summary>
    public TimeSpan? Duration(string name)
    {
        if (Text(name) is not { } text)
            return null;
        var unit = text.EndsWith('d') ? 86400d : 1d;
        var seconds = text.Length == 0 ? 0
            : uint.TryParse(unit > 1 ? text[..^1] : text, NumberStyles.None, null, out var count) ? count * unit
            : GoDuration.TryParse(text, out var parsed) ? parsed.TotalSeconds
            : -1;
        return seconds >= 0 && seconds <= MaxDuration.TotalSeconds
            ? TimeSpan.FromSeconds(Math.Ceiling(seconds))
            : throw Invalid(name, "a number of seconds or a duration such as 1h30m, of at most 10 years");
    }

    /// <summary>An array, or a string with commas between the items.</summary>
    public string[]? List(string name) => Field(name) is not { } value ? null
        : value.ValueKind == JsonValueKind.Array ? [.. value.EnumerateArray().Select(item => Scalar(name, item))]
        : Scalar(name, value).Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

    /// <summary>An array, or one string that is not split.</summary>
    public string[]? Texts(string name) => Field(name) is { ValueKind: not JsonValueKind.Array } value ? [Scalar(name, value)] : List(name);

    /// <summary>Refuses fields that the route knows, but that do not go with the others.</summary>
    /// <param name="reason">Continues a sentence that starts with the field.</param>
    public void Refuse(string reason, params string[] fields)
    {
        if (fields.FirstOrDefault(name => Field(name) is not null) is { } present)
            throw ApiException.BadRequest($"The field \"{present}\" {reason}");
    }

    public int[]? Numbers(string name) => List(name)?.Select(text => WholeNumber(name, text)).ToArray();

    public static int WholeNumber(string name, string text) =>
        int.TryParse(text, NumberStyles.None, null, out var number) ? number : throw Invalid(name, "a whole number that is not negative");

    /// <summary>The parser validates a string's encoding only when the string is read.</summary>
    private static void DecodeStrings(JsonElement element)
    {
        if (element.ValueKind == JsonValueKind.String)
        {
            _ = element.GetString();
        }
        else if (element.ValueKind == JsonValueKind.Array)
        {
            foreach (var item in element.EnumerateArray())
                DecodeStrings(item);
        }
        else if (element.ValueKind == JsonValueKind.Object)
        {
            foreach (var property in element.EnumerateObject())
            {
                _ = property.Name;
                DecodeStrings(property.Value);
            }
        }
    }

    private static string Scalar(string name, JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.String => value.GetString()!,
        JsonValueKind.Number or JsonValueKind.True or JsonValueKind.False => value.GetRawText(),
        _ => throw Invalid(name, "a string, a number or a boolean"),
    };

    private static ApiException Invalid(string name, string expected) =>
        ApiException.BadRequest($"The field \"{name}\" must be {expected}");

    private JsonElement? Field(string name) =>
        _body.TryGetProperty(name, out var value) && value.ValueKind != JsonValueKind.Null ? value : null;
}
