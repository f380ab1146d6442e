using System.Collections.Immutable;
using System.Reflection;
using System.Text.Json.Serialization;
using Konsul.Mesh.Model.ConfigEntries;

namespace Konsul.Mesh.Docs.Tests.ConfigFields;

/// <summary>
/// A property that is part of an entry's JSON. Its comment has a <c>summary</c>, and may have a <c>field</c> element with the attributes
/// <c>default</c> (Markdown), <c>values</c> (separated by spaces) and <c>mark</c>.
/// </summary>
internal sealed class EntryField(PropertyInfo property)
{
    public static XmlComments Comments { get; } = new(typeof(ConfigEntry).Assembly);

    public string Name => property.GetCustomAttribute<JsonPropertyNameAttribute>()?.Name ?? property.Name;

    public string Description => Comments.Summary(property);

    public bool IsList =>
        property.PropertyType.IsGenericType && property.PropertyType.GetGenericTypeDefinition() == typeof(ImmutableArray<>);

    public bool IsMap => property.PropertyType.GenericTypeArguments.Length == 2;

    /// <summary>The type of a list's items, of a map's values, or else of the field itself.</summary>
    public Type ItemType => property.PropertyType.GenericTypeArguments.LastOrDefault() ?? property.PropertyType;

    public bool HoldsObjects => ItemType.Assembly == typeof(ConfigEntry).Assembly;

    /// <summary>Whether a <c>Namespace</c> stands beside this field in JSON, although the type has no such property.</summary>
    public bool HasNamespace => EntryNamespaces.QualifiedField(property.DeclaringType!) == property.Name;

    public string[] Values => Attribute("values")?.Split(' ', StringSplitOptions.RemoveEmptyEntries) ?? [];

    public string? Mark => Attribute("mark");

    /// <summary>A number or duration must state its default, because its zero usually stands for another value.</summary>
    public string Default
    {
        get
        {
            if (Attribute("default") is { } stated)
                return stated;
            if (ItemType == typeof(bool))
                return "`false`";

            var isQuantity = ItemType.IsValueType && !IsList && !IsMap;
            var isApplied = Mark is null or "extension";
            Assert.False(isQuantity && isApplied, $"{property.DeclaringType!.Name}.{property.Name} has no <field default=\"...\"/>.");
            return "";
        }
    }

    /// <summary>The fields that the type itself declares, in the order of its source.</summary>
    public static IEnumerable<EntryField> Of(Type type) => type
        .GetProperties(BindingFlags.Public | BindingFlags.Instance | BindingFlags.DeclaredOnly)
        .Where(p => p.CanWrite && !p.IsDefined(typeof(JsonIgnoreAttribute)))
        .OrderBy(p => p.MetadataToken)
        .Select(p => new EntryField(p));

    private string? Attribute(string name) => Comments.Tag(property, "field")?.Attribute(name)?.Value;
}
