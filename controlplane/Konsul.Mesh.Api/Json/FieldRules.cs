using System.Collections.Immutable;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Api.Json;

/// <summary>The names that an object of a request takes besides those of its properties.</summary>
public sealed record FieldRules
{
    /// <summary>The fields that may also be written with underscores, as Consul allows for services and checks.</summary>
    public ImmutableArray<string> SnakeCase { get; init; } = [];

    public ImmutableArray<(string Synonym, string Name)> Synonyms { get; init; } = [];

    /// <summary>The fields that clients send, and whose values are skipped.</summary>
    public ImmutableArray<string> Ignored { get; init; } = [];

    public ImmutableArray<UnsupportedField> Unsupported { get; init; } = [];

    /// <summary>Whether unknown fields are skipped instead of refused.</summary>
    public bool IsOpen { get; init; }

    /// <summary>A property that is no field, but receives the whole object as compact JSON.</summary>
    public string? JsonProperty { get; init; }
}
