using System.Text.Json.Nodes;

namespace Konsul.Mesh.Model.Text;

/// <summary>A value in an HCL, JSON or YAML file: an object, a list, a scalar, or null if it is none of them.</summary>
/// <param name="Line">Where the value starts; for an object's member, the line of its name.</param>
public sealed record ConfigNode(int Line)
{
    /// <summary>The deepest nesting that any parser of configuration files accepts.</summary>
    public const int MaxDepth = 32;

    /// <summary>The most values in one file. A parsed value takes about 100 bytes, however short its text.</summary>
    public const int MaxValues = 500_000;

    /// <summary>In file order. HCL may repeat a name.</summary>
    public IReadOnlyList<(string Name, ConfigNode Value)>? Members { get; init; }

    public IReadOnlyList<ConfigNode>? Items { get; init; }

    /// <summary>A string's value, or the JSON text of a number or boolean; in YAML a boolean may have capitals.</summary>
    public string? Text { get; init; }

    public bool IsString { get; init; }

    public bool IsNull => Members is null && Items is null && Text is null;

    public static ConfigNode String(int line, string text) => new(line) { Text = text, IsString = true };

    /// <summary>Counts one more value of a file.</summary>
    /// <exception cref="ConfigFileException">The file has too many.</exception>
    public static void Count(ref int values, int line)
    {
        if (++values > MaxValues)
            throw new ConfigFileException(line, $"more than {MaxValues} values");
    }

    /// <summary>The first member with this name, or null.</summary>
    public ConfigNode? Find(string name) => Members?.FirstOrDefault(m => m.Name == name).Value;

    /// <param name="put">Adds a member to an object that may already have one with that name.</param>
    public JsonNode? ToJson(Action<JsonObject, string, JsonNode?> put)
    {
        if (Items is not null)
            return new JsonArray([.. Items.Select(item => item.ToJson(put))]);
        if (Members is null)
            return Text is null ? null
                : IsString ? JsonValue.Create(Text)
                : JsonNode.Parse(Text is ['T' or 'F', ..] ? Text.ToLowerInvariant() : Text);
        var json = new JsonObject();
        foreach (var (name, value) in Members)
            put(json, name, value.ToJson(put));
        return json;
    }
}
