using System.Text.Json;

namespace Konsul.Mesh.Model.Text;

/// <summary>A field of Consul's that has no effect here. Clients send it unset, so only a value is refused.</summary>
/// <param name="Advice">Says what to do instead, or why there is nothing.</param>
public sealed record UnsupportedField(string Name, string Advice)
{
    public const string Enterprise = "it is a feature of Consul Enterprise";

    /// <summary>A value that Consul fills in, which also counts as unset.</summary>
    public string Default { get; init; } = "";

    /// <param name="name">In any case, with or without underscores.</param>
    public bool IsNamed(string name) => Name.Equals(name.Replace("_", "", StringComparison.Ordinal), StringComparison.OrdinalIgnoreCase);

    /// <param name="value">A copy of a reader that is at the field's value.</param>
    /// <returns>Why the value is refused; null if it is unset.</returns>
    public string? Refusal(Utf8JsonReader value, string path) => IsUnset(value) ? null : $"field \"{path}\" is not supported: {Advice}";

    private bool IsUnset(Utf8JsonReader value) => value.TokenType switch
    {
        JsonTokenType.Null or JsonTokenType.False => true,
        JsonTokenType.Number => value.TryGetDouble(out var number) && number == 0,
        JsonTokenType.String => value.ValueTextEquals("") || value.ValueTextEquals(Default),
        JsonTokenType.StartObject or JsonTokenType.StartArray =>
            value.Read() && value.TokenType is JsonTokenType.EndObject or JsonTokenType.EndArray,
        _ => false,
    };
}
