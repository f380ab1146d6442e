using System.Globalization;
using System.Text.Json.Nodes;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Formats.GatewayApi;

/// <summary>A value in a resource's spec, which may be absent. Every accessor throws a <see cref="SpecException"/> with the path.</summary>
public readonly record struct SpecNode(JsonNode? Json, string Path)
{
    public bool IsSet => Json is not null;

    public string? Text => Json is null ? null : Value<string>("a string");

    public string Required => Text is { Length: > 0 } text ? text : throw Error("is required");

    public bool IsTrue => Json is not null && Value<bool>("true or false");

    /// <summary>An object whose values are scalars, as text.</summary>
    public Dictionary<string, string> Map
    {
        get
        {
            var self = this;
            return (Members ?? []).ToDictionary(
                m => m.Key, m => m.Value is JsonValue value ? value.ToString() : throw self[m.Key].Error("must be a string"));
        }
    }

    public IReadOnlyList<SpecNode> Items
    {
        get
        {
            var path = Path;
            return Json is null ? []
                : Json is JsonArray items ? [.. items.Select((item, i) => new SpecNode(item, $"{path}[{i}]"))]
                : throw Error("must be a list");
        }
    }

    private JsonObject? Members => Json is null or JsonObject ? (JsonObject?)Json : throw Error("must be an object");

    public SpecNode this[string name] => new(Members?[name], $"{Path}.{name}");

    public SpecException Error(string message) => new(Path, message);

    /// <summary>Rejects every other field, so that those of a later Gateway API release are never ignored.</summary>
    public SpecNode Only(params ReadOnlySpan<string> names)
    {
        foreach (var (name, value) in Members ?? [])
        {
            if (value is not null && !names.Contains(name))
                throw new SpecException($"{Path}.{DisplayText.Of(name)}", "is not supported");
        }

        return this;
    }

    /// <summary>One of the values; the first if the field is absent.</summary>
    public string OneOf(params string[] values) => Text is not { } text ? values[0]
        : values.Contains(text) ? text
        : throw Error($"\"{DisplayText.Of(text)}\" is not supported; use {string.Join(", ", values)}");

    public int? Number(int min, int max) => Json is null ? null
        : Value<int>("an integer") is var number && number >= min && number <= max ? number
        : throw Error($"must be between {min} and {max}");

    /// <summary>A number of bytes.</summary>
    public long? Size() => Json is null ? null
        : long.TryParse(Json.ToJsonString(), NumberStyles.None, CultureInfo.InvariantCulture, out var size) ? size
        : throw Error("must be a number of bytes");

    /// <summary>Zero if the field is absent.</summary>
    public TimeSpan Duration() => Text is not { } text ? TimeSpan.Zero
        : GoDuration.TryParse(text, out var value) && value >= TimeSpan.Zero && value <= TimeSpan.FromDays(36500) ? value
        : throw Error("must be a duration such as 5s");

    private T Value<T>(string expected) =>
        Json is JsonValue value && value.TryGetValue<T>(out var result) ? result : throw Error($"must be {expected}");
}
