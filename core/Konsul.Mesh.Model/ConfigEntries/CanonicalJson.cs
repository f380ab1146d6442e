using System.Collections.Concurrent;
using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Model.ConfigEntries;

/// <summary>
/// Rewrites JSON as people and clients send it into the one form that the generated reader takes, and refuses what does not fit the type, naming
/// the member: names in any case or in snake_case become exact; an unknown name, a name given twice and a value that
/// <see cref="LenientJson"/> cannot convert are refused; null counts as not given; durations may be Go text or nanoseconds.
/// </summary>
/// <param name="entryName">The qualified name of the config entry being read; null for JSON that has no namespaces.</param>
/// <param name="dropped">Receives the durations that round to zero, which means unset.</param>
internal sealed class CanonicalJson(Utf8JsonWriter writer, string? entryName = null, List<SettingWarning>? dropped = null)
{
    private static readonly ConcurrentDictionary<JsonTypeInfo, Dictionary<string, JsonPropertyInfo>> Members = new();

    /// <summary>Whether a client is writing the JSON, so that <see cref="OpenSettings"/> applies.</summary>
    public bool IsNew { get; init; }

    /// <param name="reader">Positioned on the value's first token, and left on its last.</param>
    /// <param name="path">The value's full name, for messages.</param>
    public void Write(ref Utf8JsonReader reader, JsonTypeInfo type, string path)
    {
        if (type.Kind != JsonTypeInfoKind.Enumerable && type.Type != typeof(JsonElement) && LenientJson.IsListOfOne(reader))
        {
            reader.Read();
            WriteValue(ref reader, type, path);
            reader.Read();
            return;
        }

        WriteValue(ref reader, type, path);
    }

    /// <summary>Looks ahead for an object's <c>Namespace</c> and the field that it qualifies; each is empty if omitted.</summary>
    /// <param name="reader">A copy, positioned at the start of the object.</param>
    /// <param name="field">Name or Service.</param>
    /// <param name="path">The object's full name, for messages.</param>
    public static (string Namespace, string Name) ReadReference(Utf8JsonReader reader, string field, string path)
    {
        var (ns, name) = (ReadAhead(reader, EntryNamespaces.Field, path), ReadAhead(reader, field, path));
        if (ns is not ("" or Intention.Wildcard))
        {
            Rule.Service(Join(path, EntryNamespaces.Field), ns);
        }

        if (name.Contains(QualifiedName.Separator, StringComparison.Ordinal))
        {
            var full = Join(path, field);
            throw new ConfigEntryException(full, $"{full} \"{DisplayText.Of(name)}\" {Names.CheckName(name)}; use the Namespace field");
        }

        return (ns, name);
    }

    private static string ReadAhead(Utf8JsonReader reader, string field, string path)
    {
        var (key, full) = (Key(field), Join(path, field));
        string? value = null;
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            var isField = Key(reader.GetString()!) == key;
            reader.Read();
            if (isField)
            {
                value = value is null
                    ? ReadText(reader, full)
                    : throw ConfigEntryException.Form(full, $"field \"{full}\" is specified more than once");
            }

            reader.Skip();
        }

        return value ?? "";
    }

    /// <param name="reader">A copy, positioned on the value's first token.</param>
    private static string ReadText(Utf8JsonReader reader, string path)
    {
        if (LenientJson.IsListOfOne(reader))
        {
            reader.Read();
        }

        return LenientJson.ToText(ref reader) ?? throw Wrong(ref reader, path, "a string");
    }

    private void WriteValue(ref Utf8JsonReader reader, JsonTypeInfo type, string path)
    {
        switch (type.Kind)
        {
            case JsonTypeInfoKind.Object:
                WriteObject(ref reader, type, path);
                break;
            case JsonTypeInfoKind.Dictionary:
                WriteMap(ref reader, type, path);
                break;
            case JsonTypeInfoKind.Enumerable:
                WriteList(ref reader, type, path);
                break;
            default:
                WriteScalar(ref reader, type.Type, path);
                break;
        }
    }

    private void WriteObject(ref Utf8JsonReader reader, JsonTypeInfo type, string path)
    {
        if (!LenientJson.IsEmptyContainer(reader))
        {
            Require(ref reader, JsonTokenType.StartObject, path, "an object");
        }

        var members = Members.GetOrAdd(type, MembersOf);
        var seen = new HashSet<string>(StringComparer.Ordinal);
        var qualified = entryName is null ? null : EntryNamespaces.QualifiedField(type.Type);
        writer.WriteStartObject();
        if (qualified is not null)
        {
            var (ns, service) = ReadReference(reader, qualified, path);
            writer.WriteString(qualified, path.Length == 0 ? entryName : EntryNamespaces.Resolve(entryName!, qualified, ns, service));
        }

        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            var name = reader.GetString()!;
            reader.Read();
            if (qualified is not null && (Key(name) == Key(qualified) || Key(name) == Key(EntryNamespaces.Field)))
            {
                continue;
            }

            if (!members.TryGetValue(Key(name), out var member))
            {
                SkipKnown(ref reader, name, path);
                continue;
            }

            var full = Join(path, member.Name);
            if (!seen.Add(member.Name))
            {
                throw ConfigEntryException.Form(full, $"field \"{full}\" is specified more than once");
            }

            var isNull = reader.TokenType == JsonTokenType.Null;
            if (IsNew && (isNull || LenientJson.IsEmptyContainer(reader)))
            {
                OpenSettings.RefuseEmptyMember(type.Type, member.Name, full, isNull);
            }

            if (!isNull)
            {
                writer.WritePropertyName(member.Name);
                Write(ref reader, member.Options.GetTypeInfo(member.PropertyType), full);
            }
        }

        writer.WriteEndObject();
    }

    /// <summary>A list of maps is merged, as repeated HCL blocks are.</summary>
    private void WriteMap(ref Utf8JsonReader reader, JsonTypeInfo type, string path)
    {
        var element = type.Options.GetTypeInfo(type.ElementType!);
        var seen = new HashSet<string>(StringComparer.Ordinal);
        writer.WriteStartObject();
        if (reader.TokenType == JsonTokenType.StartArray)
        {
            while (reader.Read() && reader.TokenType != JsonTokenType.EndArray)
            {
                WriteMembers(ref reader, element, path, seen);
            }
        }
        else
        {
            WriteMembers(ref reader, element, path, seen);
        }

        writer.WriteEndObject();
    }

    private void WriteMembers(ref Utf8JsonReader reader, JsonTypeInfo element, string path, HashSet<string> seen)
    {
        Require(ref reader, JsonTokenType.StartObject, path, "an object");
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            var name = reader.GetString()!;
            var full = Join(path, DisplayText.Of(name));
            if (!seen.Add(name))
            {
                throw ConfigEntryException.Form(full, $"field \"{full}\" is specified more than once");
            }

            reader.Read();
            writer.WritePropertyName(name);
            Write(ref reader, element, full);
        }
    }

    /// <summary>A single value is a list of one.</summary>
    private void WriteList(ref Utf8JsonReader reader, JsonTypeInfo type, string path)
    {
        var element = type.Options.GetTypeInfo(type.ElementType!);
        writer.WriteStartArray();
        if (LenientJson.IsEmptyContainer(reader))
        {
            reader.Skip();
        }
        else if (reader.TokenType != JsonTokenType.StartArray)
        {
            Write(ref reader, element, $"{path}[0]");
        }
        else
        {
            for (var i = 0; reader.Read() && reader.TokenType != JsonTokenType.EndArray; i++)
            {
                Write(ref reader, element, string.Create(CultureInfo.InvariantCulture, $"{path}[{i}]"));
            }
        }

        writer.WriteEndArray();
    }

    private void WriteScalar(ref Utf8JsonReader reader, Type type, string path)
    {
        var token = reader.TokenType;
        var plain = Nullable.GetUnderlyingType(type) ?? type;
        if (plain == typeof(string))
        {
            writer.WriteStringValue(LenientJson.ToText(ref reader) ?? throw Wrong(ref reader, path, "a string"));
        }
        else if (plain == typeof(bool))
        {
            writer.WriteBooleanValue(LenientJson.ToBool(ref reader) ?? throw Wrong(ref reader, path, "true or false"));
        }
        else if (plain == typeof(TimeSpan))
        {
            writer.WriteStringValue(DurationConverter.TryRead(ref reader, out var value)
                ? DurationText.Format(value)
                : throw Wrong(ref reader, path, "a duration (\"10s\" or nanoseconds) between 0 and 100 years"));
            if (value == TimeSpan.Zero
                && (token == JsonTokenType.Number ? reader.GetInt64() > 0 : reader.GetString().AsSpan().ContainsAnyInRange('1', '9')))
            {
                dropped?.Add(new(path, $"has no effect below 100ns: {SettingWarning.UnitAdvice}"));
            }
        }
        else if (plain == typeof(DateTimeOffset))
        {
            var time = default(DateTimeOffset);
            var good = token == JsonTokenType.String && reader.TryGetDateTimeOffset(out time);
            writer.WriteStringValue(good ? time : throw Wrong(ref reader, path, "a timestamp such as \"2026-01-31T12:00:00Z\""));
        }
        else if (plain == typeof(JsonElement))
        {
            using var document = JsonDocument.ParseValue(ref reader);
            document.RootElement.WriteTo(writer);
        }
        else if (plain == typeof(double))
        {
            writer.WriteNumberValue(LenientJson.ToReal(ref reader) ?? throw Wrong(ref reader, path, "a number"));
        }
        else
        {
            WriteWhole(ref reader, plain, path);
        }
    }

    private void WriteWhole(ref Utf8JsonReader reader, Type type, string path)
    {
        Int128 largest = type == typeof(ulong) ? ulong.MaxValue : (ulong)(type == typeof(int) ? int.MaxValue : long.MaxValue);
        if (LenientJson.ToInteger(ref reader) is not { } number || Int128.Abs(number) > largest)
        {
            throw Wrong(ref reader, path, "an integer");
        }

        if (number < 0)
        {
            throw ConfigEntryException.Form(path, $"field \"{path}\" must not be negative");
        }

        writer.WriteNumberValue((ulong)number);
    }

    /// <summary>Skips server-assigned fields, and tenancy fields for which only the default exists.</summary>
    private static void SkipKnown(ref Utf8JsonReader reader, string name, string path)
    {
        var full = Join(path, DisplayText.Of(name));
        switch (Key(name))
        {
            case "namespace" or "partition" or "peer" or "samenessgroup":
                if (reader.TokenType != JsonTokenType.Null && !(reader.TokenType == JsonTokenType.String && reader.GetString() is "" or "default"))
                {
                    throw ConfigEntryException.Form(full, $"field \"{full}\" must be empty or \"default\"");
                }

                break;
            case "kind" or "hash" or "raftindex" or "status" when path.Length == 0:
                reader.Skip();
                break;
            default:
                throw ConfigEntryException.Form(full, $"unknown field \"{full}\"");
        }
    }

    private static Dictionary<string, JsonPropertyInfo> MembersOf(JsonTypeInfo type)
    {
        var members = type.Properties.Where(p => p.Name != nameof(ConfigEntry.Kind)).ToDictionary(p => Key(p.Name), StringComparer.Ordinal);
        if (type.Type == typeof(ServiceConsumer))
        {
            // Its name before Consul 1.14.
            members[Key("PeerName")] = members[Key(nameof(ServiceConsumer.Peer))];
        }

        return members;
    }

    private static string Key(string name) => name.Replace("_", "", StringComparison.Ordinal).ToLowerInvariant();

    private static string Join(string path, string name) => path.Length == 0 ? name : $"{path}.{name}";

    private static void Require(ref Utf8JsonReader reader, JsonTokenType token, string path, string wanted)
    {
        if (reader.TokenType != token)
        {
            throw Wrong(ref reader, path, wanted);
        }
    }

    private static ConfigEntryException Wrong(ref Utf8JsonReader reader, string path, string wanted)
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
        return ConfigEntryException.Form(
            path, path.Length == 0 ? $"expected {wanted}, got {got}" : $"field \"{path}\" must be {wanted}, got {got}");
    }
}
