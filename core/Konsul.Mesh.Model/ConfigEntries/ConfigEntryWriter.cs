using System.Buffers;
using System.Collections;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Konsul.Mesh.Model.ConfigEntries.Parts;

namespace Konsul.Mesh.Model.ConfigEntries;

/// <summary>Writes entries as Consul's JSON: kind and name first, empty members omitted.</summary>
public static class ConfigEntryWriter
{
    private static readonly JsonSerializerOptions Sparse = new(ConfigEntryJson.Default.Options)
    {
        TypeInfoResolver = ConfigEntryJson.Default.WithAddedModifier(LeaveOutEmpty),
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    public static void Write(Utf8JsonWriter writer, ConfigEntry entry)
    {
        var type = Sparse.GetTypeInfo(entry.GetType());
        using var document = JsonSerializer.SerializeToDocument(entry, type);
        writer.WriteStartObject();
        writer.WriteString("Kind", entry.Kind);
        WriteMembers(writer, document.RootElement, type, entry.Name);
        writer.WriteEndObject();
    }

    /// <summary>A part of an entry, such as a route.</summary>
    public static void WritePart<T>(Utf8JsonWriter writer, T part)
        where T : class => JsonSerializer.Serialize(writer, part, Sparse.GetTypeInfo<T>());

    /// <summary>A part that refers to services, as it appears in the entry of the given qualified name.</summary>
    public static void WriteReferringPart<T>(Utf8JsonWriter writer, T part, string entryName)
        where T : class
    {
        var type = Sparse.GetTypeInfo<T>();
        using var document = JsonSerializer.SerializeToDocument(part, type);
        WriteValue(writer, document.RootElement, type, entryName);
    }

    /// <summary>The same form as bytes: equal entries give equal bytes.</summary>
    public static byte[] ToBytes(ConfigEntry entry)
    {
        var buffer = new ArrayBufferWriter<byte>(256);
        using (var writer = new Utf8JsonWriter(buffer))
        {
            Write(writer, entry);
        }

        return buffer.WrittenSpan.ToArray();
    }

    private static void WriteValue(Utf8JsonWriter writer, JsonElement value, JsonTypeInfo type, string entryName)
    {
        if (value.ValueKind == JsonValueKind.Array && type.Kind == JsonTypeInfoKind.Enumerable)
        {
            writer.WriteStartArray();
            foreach (var item in value.EnumerateArray())
            {
                WriteValue(writer, item, Sparse.GetTypeInfo(type.ElementType!), entryName);
            }

            writer.WriteEndArray();
        }
        else if (value.ValueKind == JsonValueKind.Object && type.Kind != JsonTypeInfoKind.None)
        {
            writer.WriteStartObject();
            WriteMembers(writer, value, type, entryName);
            writer.WriteEndObject();
        }
        else
        {
            value.WriteTo(writer);
        }
    }

    /// <summary>Splits qualified names. Namespace is omitted where both the entry and the reference are in the default one.</summary>
    private static void WriteMembers(Utf8JsonWriter writer, JsonElement value, JsonTypeInfo type, string entryName)
    {
        var qualified = EntryNamespaces.QualifiedField(type.Type);
        foreach (var member in value.EnumerateObject())
        {
            writer.WritePropertyName(member.Name);
            if (qualified is null || !member.NameEquals(qualified))
            {
                var inner = type.ElementType ?? type.Properties.First(p => member.NameEquals(p.Name)).PropertyType;
                WriteValue(writer, member.Value, Sparse.GetTypeInfo(inner), entryName);
                continue;
            }

            var (ns, name) = QualifiedName.Split(member.Value.GetString()!);
            writer.WriteStringValue(name);
            if (ns != Names.DefaultNamespace || QualifiedName.NamespaceOf(entryName) != Names.DefaultNamespace)
            {
                writer.WriteString(EntryNamespaces.Field, ns);
            }
        }
    }

    private static void LeaveOutEmpty(JsonTypeInfo type)
    {
        for (var i = type.Properties.Count - 1; i >= 0; i--)
        {
            var property = type.Properties[i];
            if (property.Name == nameof(ConfigEntry.Kind) && type.Type.IsAssignableTo(typeof(ConfigEntry)))
            {
                // Written first, by hand.
                type.Properties.RemoveAt(i);
                continue;
            }

            if (type.Type == typeof(IngressServiceDefaults) && property.PropertyType == typeof(int))
            {
                // Clients of Consul read these as numbers that are always there.
                continue;
            }

            // Zero is significant for weights and nullable numbers, so it is written.
            if (property.PropertyType != typeof(double) && Nullable.GetUnderlyingType(property.PropertyType) is null)
            {
                property.ShouldSerialize = static (_, value) => !IsEmpty(value);
            }
            else if (property.PropertyType != typeof(double))
            {
                property.ShouldSerialize = static (_, value) => value is not null;
            }
        }
    }

    internal static bool IsEmpty(object? value) => value switch
    {
        null or "" or false or 0 or 0L or 0UL => true,
        TimeSpan span => span == TimeSpan.Zero,
        ICollection list => list.Count == 0,
        _ => false,
    };
}
