using System.Collections;
using System.Text.Json.Serialization.Metadata;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Model.Warnings;

/// <summary>A field, list item or map value of a config entry.</summary>
/// <param name="Name">The field's JSON name or the map key; empty for a list item.</param>
internal sealed record Setting(Setting? Parent, string Path, string Name, object Value, JsonTypeInfo Type)
{
    public object? Owner => Parent?.Value;

    /// <summary>Consul's clients send empty blocks, which do not count.</summary>
    public bool IsSet => Type.Kind == JsonTypeInfoKind.None || Children.Any(child => child.IsSet);

    public IEnumerable<Setting> Children => Type.Kind switch
    {
        JsonTypeInfoKind.Object =>
            from property in Type.Properties
            let value = property.Get?.Invoke(Value)
            where value is not null && (Nullable.GetUnderlyingType(property.PropertyType) is not null || !ConfigEntryWriter.IsEmpty(value))
            select Child(Parent is null ? property.Name : $"{Path}.{property.Name}", property.Name, value, property.PropertyType),
        JsonTypeInfoKind.Dictionary =>
            from string key in ((IDictionary)Value).Keys
            select Child($"{Path}.{DisplayText.Of(key)}", key, ((IDictionary)Value)[key]!, Type.ElementType!),
        JsonTypeInfoKind.Enumerable =>
            ((IEnumerable)Value).Cast<object>().Select((item, i) => Child($"{Path}[{i}]", "", item, Type.ElementType!)),
        _ => [],
    };

    public static Setting Of(ConfigEntry entry) => new(null, "", "", entry, ConfigEntryKind.All[entry.Kind].Type);

    /// <summary>The nearest enclosing block of a type.</summary>
    public T? Within<T>()
        where T : class => Owner as T ?? Parent?.Within<T>();

    private Setting Child(string path, string name, object value, Type type) =>
        new(this, path, name, value, Type.Options.GetTypeInfo(type));
}
