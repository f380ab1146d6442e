using System.Buffers.Text;
using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using System.Text.Unicode;
using Konsul.Mesh.Api.Errors;

namespace Konsul.Mesh.Api.Json;

/// <summary>
/// The strict rules for requests. The fields of a type are its properties with a public setter, which are set in the order of the body.
/// As in Consul, names are case-insensitive, unknown fields are rejected, null keeps the default, durations are Go strings or nanoseconds,
/// and bytes are base64. A type takes further names through its <see cref="FieldRules"/>, and restricts a value with a
/// <see cref="FieldConverter{T}"/>.
/// </summary>
internal sealed class CanonicalRequest(Utf8JsonWriter writer) : CanonicalJson(writer)
{
    private static readonly ConcurrentDictionary<JsonTypeInfo, Fields> FieldsByType = new();

    /// <summary>Writes an object, for which null may stand.</summary>
    public void WriteBody(ref Utf8JsonReader reader, JsonTypeInfo type)
    {
        if (reader.TokenType == JsonTokenType.Null)
        {
            Writer.WriteRawValue("{}"u8);
        }
        else
        {
            Write(ref reader, type);
        }
    }

    /// <summary>Writes the first items of a list, for which null may stand.</summary>
    /// <returns>The number of all its items.</returns>
    public int WriteListBody(ref Utf8JsonReader reader, JsonTypeInfo type, int max)
    {
        Writer.WriteStartArray();
        var count = reader.TokenType == JsonTokenType.Null ? 0 : WriteItems(ref reader, ElementOf(type), max);
        Writer.WriteEndArray();
        return count;
    }

    protected override void WriteObject(ref Utf8JsonReader reader, JsonTypeInfo type)
    {
        Require(ref reader, JsonTokenType.StartObject, "an object");
        var (members, rules) = FieldsByType.GetOrAdd(type, FieldsOf);
        var start = reader;
        WriteMembers(ref reader, type, members);
        if (rules.JsonProperty is not null)
        {
            Writer.WriteString(rules.JsonProperty, JsonValues.Raw(ref start, Path));
        }
    }

    protected override void WriteMember(ref Utf8JsonReader reader, JsonTypeInfo owner, Member member)
    {
        if (member.Type is null || reader.TokenType == JsonTokenType.Null)
        {
            reader.Skip();
            return;
        }

        Writer.WritePropertyName(member.EncodedName);
        if (member.Converter is null)
        {
            Write(ref reader, member.Type);
        }
        else
        {
            // This cast fails if the converter is for T and the property is a T?, because the generator then wraps the converter.
            ((IFieldConverter)member.Converter).Rewrite(ref reader, Writer, Path);
        }
    }

    protected override void SkipUnknown(ref Utf8JsonReader reader, JsonTypeInfo owner, string name)
    {
        var rules = FieldsByType[owner].Rules;
        var path = DisplayText.Of(FieldPath.Join(Path.ToString(), name));
        var known = rules.Unsupported.FirstOrDefault(field => field.IsNamed(name));
        if (known?.Refusal(reader, path) is { } refusal)
        {
            throw Refusal(refusal);
        }

        if (known is null && !rules.IsOpen)
        {
            throw Refusal($"unknown field \"{path}\"");
        }

        reader.Skip();
    }

    protected override void WriteMap(ref Utf8JsonReader reader, JsonTypeInfo element) => WriteEntries(ref reader, element, seen: null);

    protected override void WriteList(ref Utf8JsonReader reader, JsonTypeInfo element) => WriteItems(ref reader, element);

    protected override void WriteScalar(ref Utf8JsonReader reader, JsonTypeInfo type)
    {
        var isNumber = reader.TokenType == JsonTokenType.Number;
        if (type.Type == typeof(string))
        {
            WriteString(ref reader);
        }
        else if (type.Type == typeof(bool))
        {
            var isBool = reader.TokenType is JsonTokenType.True or JsonTokenType.False;
            Writer.WriteBooleanValue(isBool ? reader.GetBoolean() : throw Wrong(ref reader, "true or false"));
        }
        else if (type.Type == typeof(int))
        {
            Writer.WriteNumberValue(JsonValues.Int(ref reader, Path));
        }
        else if (type.Type == typeof(ulong))
        {
            var number = isNumber && reader.TryGetUInt64(out var whole) ? whole : throw Wrong(ref reader, "a non-negative integer");
            Writer.WriteNumberValue(number);
        }
        else if (type.Type == typeof(double))
        {
            var number = isNumber && reader.TryGetDouble(out var real) ? real : double.NaN;
            Writer.WriteNumberValue(double.IsFinite(number) ? number : throw Wrong(ref reader, "a number"));
        }
        else if (type.Type == typeof(TimeSpan))
        {
            Writer.WriteStringValue(JsonValues.Duration(ref reader, Path).ToString());
        }
        else if (type.Type == typeof(byte[]) || type.Type == typeof(ReadOnlyMemory<byte>))
        {
            WriteBytes(ref reader);
        }
        else
        {
            var converter = type.Converter as IFieldConverter ?? throw new UnreachableException($"{Path} needs a field converter");
            converter.Rewrite(ref reader, Writer, Path);
        }
    }

    protected override Exception Refusal(string message) => new DecodeException(message);

    /// <summary>Valid text without escapes is copied without being decoded.</summary>
    private void WriteString(ref Utf8JsonReader reader)
    {
        Require(ref reader, JsonTokenType.String, "a string");
        if (!reader.ValueIsEscaped && Utf8.IsValid(reader.ValueSpan))
        {
            Writer.WriteStringValue(reader.ValueSpan);
        }
        else
        {
            Writer.WriteStringValue(reader.GetString());
        }
    }

    /// <summary>Valid base64 without escapes is copied without being decoded.</summary>
    private void WriteBytes(ref Utf8JsonReader reader)
    {
        Require(ref reader, JsonTokenType.String, "base64");
        if (!reader.ValueIsEscaped && Base64.IsValid(reader.ValueSpan))
        {
            Writer.WriteStringValue(reader.ValueSpan);
        }
        else
        {
            Writer.WriteBase64StringValue(reader.TryGetBytesFromBase64(out var bytes) ? bytes : throw Wrong(ref reader, "base64"));
        }
    }

    private static Fields FieldsOf(JsonTypeInfo type)
    {
        var rules = (type.CreateObject!() as IHasFieldRules)?.FieldRules ?? new FieldRules();
        var members = new Dictionary<string, Member>(StringComparer.OrdinalIgnoreCase);
        foreach (var property in type.Properties.Where(property => property.Set is not null && property.Name != rules.JsonProperty))
        {
            var valueType = type.Options.GetTypeInfo(Nullable.GetUnderlyingType(property.PropertyType) ?? property.PropertyType);
            if (property.Get is null && valueType.Kind is JsonTypeInfoKind.Enumerable or JsonTypeInfoKind.Dictionary)
            {
                throw new UnreachableException($"{type.Type.Name}.{property.Name} needs a getter, or the serializer drops its items");
            }

            members.Add(property.Name, new Member(members.Count, property.Name, valueType, property.CustomConverter));
        }

        // A subclass may read a field that its base ignores.
        foreach (var name in rules.Ignored)
        {
            members.TryAdd(name, new Member(members.Count, name, Type: null));
        }

        foreach (var spelling in rules.SnakeCase)
        {
            members.Add(spelling, members[spelling.Replace("_", "", StringComparison.Ordinal)]);
        }

        foreach (var (synonym, name) in rules.Synonyms)
        {
            members.Add(synonym, members[name]);
        }

        return new Fields(members, rules);
    }

    private sealed record Fields(Dictionary<string, Member> Members, FieldRules Rules);
}
