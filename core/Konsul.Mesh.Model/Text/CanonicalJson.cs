using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Konsul.Mesh.Model.Text;

/// <summary>
/// The decoder of Consul's JSON. It walks the input along a type's generated metadata, and rewrites it into the one form that the
/// generated reader takes: names are exact, and a member that is null is left out. It refuses what does not fit the type, such as a name
/// that is given twice, with a message that names the member. The values of a config entry are converted to the types of their fields,
/// while those of other requests are not, so a subclass says which spellings and values fit.
/// </summary>
public abstract class CanonicalJson(Utf8JsonWriter writer)
{
    /// <summary>Names up to this length are looked up without allocating.</summary>
    private const int ShortName = 64;

    /// <summary>The value that is being read.</summary>
    public FieldPath Path { get; } = new();

    protected Utf8JsonWriter Writer { get; } = writer;

    /// <summary>The message for a value of the wrong type.</summary>
    public static string Mismatch(ref Utf8JsonReader reader, string path, string wanted)
    {
        var got = reader.TokenType switch
        {
            JsonTokenType.String => $"the string \"{DisplayText.Of(reader.GetString()!)}\"",
            JsonTokenType.Number => $"the number {DisplayText.Of(Encoding.ASCII.GetString(reader.ValueSpan))}",
            JsonTokenType.True or JsonTokenType.False => "a boolean",
            JsonTokenType.StartArray => "a list",
            JsonTokenType.StartObject => "an object",
            _ => "null",
        };
        return path.Length == 0 ? $"expected {wanted}, got {got}" : $"field \"{path}\" must be {wanted}, got {got}";
    }

    /// <param name="reader">Positioned on the value's first token, and left on its last.</param>
    public virtual void Write(ref Utf8JsonReader reader, JsonTypeInfo type)
    {
        switch (type.Kind)
        {
            case JsonTypeInfoKind.Object:
                Writer.WriteStartObject();
                WriteObject(ref reader, type);
                Writer.WriteEndObject();
                break;
            case JsonTypeInfoKind.Dictionary:
                Writer.WriteStartObject();
                WriteMap(ref reader, ElementOf(type));
                Writer.WriteEndObject();
                break;
            case JsonTypeInfoKind.Enumerable:
                Writer.WriteStartArray();
                WriteList(ref reader, ElementOf(type));
                Writer.WriteEndArray();
                break;
            default:
                WriteScalar(ref reader, type);
                break;
        }
    }

    protected static JsonTypeInfo ElementOf(JsonTypeInfo collection) => collection.Options.GetTypeInfo(collection.ElementType!);

    /// <summary>Writes what is inside an object, with <see cref="WriteMembers"/>.</summary>
    protected abstract void WriteObject(ref Utf8JsonReader reader, JsonTypeInfo type);

    /// <summary>Writes what is inside a map, with <see cref="WriteEntries"/>.</summary>
    protected abstract void WriteMap(ref Utf8JsonReader reader, JsonTypeInfo element);

    /// <summary>Writes what is inside a list, with <see cref="WriteItems"/>.</summary>
    protected abstract void WriteList(ref Utf8JsonReader reader, JsonTypeInfo element);

    protected abstract void WriteScalar(ref Utf8JsonReader reader, JsonTypeInfo type);

    /// <summary>Writes the member's name and value, or skips the value.</summary>
    protected abstract void WriteMember(ref Utf8JsonReader reader, JsonTypeInfo owner, Member member);

    /// <summary>Skips or refuses the value of a name that is no member.</summary>
    protected abstract void SkipUnknown(ref Utf8JsonReader reader, JsonTypeInfo owner, string name);

    /// <summary>The exception for a fault at <see cref="Path"/>.</summary>
    protected abstract Exception Refusal(string message);

    /// <summary>The key under which a name from the input is looked up.</summary>
    protected virtual ReadOnlySpan<char> KeyOf(ReadOnlySpan<char> name) => name;

    /// <param name="members">The members by key. Several keys may lead to one member.</param>
    protected void WriteMembers(ref Utf8JsonReader reader, JsonTypeInfo type, Dictionary<string, Member> members)
    {
        var byKey = members.GetAlternateLookup<ReadOnlySpan<char>>();
        Span<bool> isSeen = stackalloc bool[members.Count];
        Span<char> buffer = stackalloc char[ShortName];
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            var name = reader.ValueSpan.Length <= ShortName ? buffer[..reader.CopyString(buffer)] : reader.GetString().AsSpan();
            reader.Read();
            if (!byKey.TryGetValue(KeyOf(name), out var member))
            {
                SkipUnknown(ref reader, type, name.ToString());
                continue;
            }

            Path.Enter(member.Name);
            if (isSeen[member.Ordinal])
            {
                throw Repeated();
            }

            isSeen[member.Ordinal] = true;
            WriteMember(ref reader, type, member);
            Path.Leave();
        }
    }

    /// <param name="seen">The keys so far, which may not be repeated; null if the last value of a key counts.</param>
    protected void WriteEntries(ref Utf8JsonReader reader, JsonTypeInfo element, HashSet<string>? seen)
    {
        Require(ref reader, JsonTokenType.StartObject, "an object");
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            var key = reader.GetString()!;
            Path.Enter(key);
            if (seen?.Add(key) == false)
            {
                throw Repeated();
            }

            reader.Read();
            Writer.WritePropertyName(key);
            Write(ref reader, element);
            Path.Leave();
        }
    }

    /// <param name="max">The items beyond this number are only counted.</param>
    /// <returns>The number of items in the input.</returns>
    protected int WriteItems(ref Utf8JsonReader reader, JsonTypeInfo element, int max = int.MaxValue)
    {
        Require(ref reader, JsonTokenType.StartArray, "a list");
        var count = 0;
        for (; reader.Read() && reader.TokenType != JsonTokenType.EndArray; count++)
        {
            if (count < max)
            {
                WriteItem(ref reader, element, count);
            }
            else
            {
                reader.Skip();
            }
        }

        return count;
    }

    protected void WriteItem(ref Utf8JsonReader reader, JsonTypeInfo element, int index)
    {
        Path.Enter(index);
        Write(ref reader, element);
        Path.Leave();
    }

    protected void Require(ref Utf8JsonReader reader, JsonTokenType token, string wanted)
    {
        if (reader.TokenType != token)
        {
            throw Wrong(ref reader, wanted);
        }
    }

    protected Exception Wrong(ref Utf8JsonReader reader, string wanted) => Refusal(Mismatch(ref reader, Path.ToString(), wanted));

    private Exception Repeated() => Refusal($"field \"{Path}\" is specified more than once");

    /// <summary>A member of an object.</summary>
    /// <param name="Ordinal">Its number among the object's members, from 0.</param>
    /// <param name="Type">Null if its value is ignored.</param>
    /// <param name="Converter">The member's own converter, if it has one.</param>
    protected sealed record Member(int Ordinal, string Name, JsonTypeInfo? Type, JsonConverter? Converter = null)
    {
        public JsonEncodedText EncodedName { get; } = JsonEncodedText.Encode(Name);
    }
}
