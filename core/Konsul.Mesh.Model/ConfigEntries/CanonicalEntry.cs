using System.Collections.Concurrent;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Model.ConfigEntries;

/// <summary>
/// The lenient rules for config entries and prepared queries. A name may be in any case or in snake_case, and an unknown name is refused.
/// <see cref="LenientJson"/> converts each value to the type of its field. Durations may be Go text or nanoseconds.
/// </summary>
/// <param name="entryName">The qualified name of the config entry being read; null for JSON that has no namespaces.</param>
/// <param name="dropped">Receives the durations that round to zero, which means unset.</param>
internal sealed class CanonicalEntry(Utf8JsonWriter writer, string? entryName = null, List<SettingWarning>? dropped = null)
    : CanonicalJson(writer)
{
    private static readonly ConcurrentDictionary<(JsonTypeInfo Type, string? Qualified), Dictionary<string, Member>> Members = new();

    /// <summary>Whether a client is writing the JSON, so that <see cref="OpenSettings"/> applies.</summary>
    public bool IsNew { get; init; }

    /// <summary>Looks ahead for an object's <c>Namespace</c> and the field that it qualifies; each is empty if omitted.</summary>
    /// <param name="reader">A copy, positioned at the start of the object.</param>
    /// <param name="field">Name or Service.</param>
    /// <param name="path">The object's full name, for messages.</param>
    public static (string Namespace, string Name) ReadReference(Utf8JsonReader reader, string field, string path)
    {
        var (ns, name) = (ReadAhead(reader, EntryNamespaces.Field, path), ReadAhead(reader, field, path));
        if (ns is not ("" or Intention.Wildcard))
        {
            Rule.Service(FieldPath.Join(path, EntryNamespaces.Field), ns);
        }

        if (name.Contains(QualifiedName.Separator, StringComparison.Ordinal))
        {
            var full = FieldPath.Join(path, field);
            throw new ConfigEntryException(full, $"{full} \"{DisplayText.Of(name)}\" {Names.CheckName(name)}; use the Namespace field");
        }

        return (ns, name);
    }

    /// <summary>A list of one stands for its item.</summary>
    public override void Write(ref Utf8JsonReader reader, JsonTypeInfo type)
    {
        if (type.Kind != JsonTypeInfoKind.Enumerable && type.Type != typeof(JsonElement) && LenientJson.IsListOfOne(reader))
        {
            reader.Read();
            base.Write(ref reader, type);
            reader.Read();
            return;
        }

        base.Write(ref reader, type);
    }

    protected override void WriteObject(ref Utf8JsonReader reader, JsonTypeInfo type)
    {
        if (!LenientJson.IsEmptyContainer(reader))
        {
            Require(ref reader, JsonTokenType.StartObject, "an object");
        }

        var qualified = QualifiedField(type);
        if (qualified is not null)
        {
            var (ns, service) = ReadReference(reader, qualified, Path.ToString());
            Writer.WriteString(qualified, Path.IsRoot ? entryName : EntryNamespaces.Resolve(entryName!, qualified, ns, service));
        }

        WriteMembers(ref reader, type, Members.GetOrAdd((type, qualified), static key => MembersOf(key.Type, key.Qualified)));
    }

    protected override void WriteMember(ref Utf8JsonReader reader, JsonTypeInfo owner, Member member)
    {
        var isNull = reader.TokenType == JsonTokenType.Null;
        if (IsNew && (isNull || LenientJson.IsEmptyContainer(reader)))
        {
            OpenSettings.RefuseEmptyMember(owner.Type, member.Name, Path.ToString(), isNull);
        }

        // As text, true would be the limit 1.
        if (member.Name == nameof(ServiceDefaults.ConcurrencyLimit) && reader.TokenType is JsonTokenType.True or JsonTokenType.False)
        {
            throw Wrong(ref reader, $"a number, {ConcurrencyRules.Automatic} or {ConcurrencyRules.None}");
        }

        if (!isNull)
        {
            Writer.WritePropertyName(member.EncodedName);
            Write(ref reader, member.Type!);
        }
    }

    /// <summary>
    /// Skips the two fields that <see cref="ReadReference"/> has read, server-assigned fields, and tenancy fields for which only the
    /// default exists.
    /// </summary>
    protected override void SkipUnknown(ref Utf8JsonReader reader, JsonTypeInfo owner, string name)
    {
        var key = Key(name);
        if (IsReference(key, QualifiedField(owner)) || ForeignFields.IsAlwaysOn(owner.Type, key))
        {
            reader.Skip();
            return;
        }

        var full = FieldPath.Join(Path.ToString(), DisplayText.Of(name));
        switch (key)
        {
            case "namespace" or "partition" or "peer" or "samenessgroup":
                var isDefault = reader.TokenType == JsonTokenType.String && reader.GetString() is "" or "default";
                if (reader.TokenType != JsonTokenType.Null && !isDefault)
                {
                    throw ConfigEntryException.Form(full, $"field \"{full}\" must be empty or \"default\"");
                }

                break;
            case "kind" or "hash" or "raftindex" or "status" when Path.IsRoot:
                reader.Skip();
                break;
            default:
                var known = ForeignFields.FindUnsupported(owner.Type, name);
                if ((known is null ? $"unknown field \"{full}\"" : known.Refusal(reader, full)) is { } refusal)
                {
                    throw ConfigEntryException.Form(full, refusal);
                }

                reader.Skip();
                break;
        }
    }

    /// <summary>A list of maps is merged, as repeated HCL blocks are.</summary>
    protected override void WriteMap(ref Utf8JsonReader reader, JsonTypeInfo element)
    {
        var seen = new HashSet<string>(StringComparer.Ordinal);
        if (reader.TokenType != JsonTokenType.StartArray)
        {
            WriteEntries(ref reader, element, seen);
            return;
        }

        while (reader.Read() && reader.TokenType != JsonTokenType.EndArray)
        {
            WriteEntries(ref reader, element, seen);
        }
    }

    /// <summary>A single value is a list of one.</summary>
    protected override void WriteList(ref Utf8JsonReader reader, JsonTypeInfo element)
    {
        if (LenientJson.IsEmptyContainer(reader))
        {
            reader.Skip();
        }
        else if (reader.TokenType != JsonTokenType.StartArray)
        {
            WriteItem(ref reader, element, 0);
        }
        else
        {
            WriteItems(ref reader, element);
        }
    }

    protected override void WriteScalar(ref Utf8JsonReader reader, JsonTypeInfo type)
    {
        var token = reader.TokenType;
        var plain = Nullable.GetUnderlyingType(type.Type) ?? type.Type;
        if (plain == typeof(string))
        {
            Writer.WriteStringValue(LenientJson.ToText(ref reader) ?? throw Wrong(ref reader, "a string"));
        }
        else if (plain == typeof(bool))
        {
            Writer.WriteBooleanValue(LenientJson.ToBool(ref reader) ?? throw Wrong(ref reader, "true or false"));
        }
        else if (plain == typeof(TimeSpan))
        {
            Writer.WriteStringValue(DurationConverter.TryRead(ref reader, out var value)
                ? DurationText.Format(value)
                : throw Wrong(ref reader, "a duration (\"10s\" or nanoseconds) between 0 and 100 years"));
            if (value == TimeSpan.Zero
                && (token == JsonTokenType.Number ? reader.GetInt64() > 0 : reader.GetString().AsSpan().ContainsAnyInRange('1', '9')))
            {
                dropped?.Add(new(Path.ToString(), $"has no effect below 100ns: {SettingWarning.UnitAdvice}"));
            }
        }
        else if (plain == typeof(DateTimeOffset))
        {
            var time = default(DateTimeOffset);
            var good = token == JsonTokenType.String && reader.TryGetDateTimeOffset(out time);
            Writer.WriteStringValue(good ? time : throw Wrong(ref reader, "a timestamp such as \"2026-01-31T12:00:00Z\""));
        }
        else if (plain == typeof(JsonElement))
        {
            using var document = JsonDocument.ParseValue(ref reader);
            document.RootElement.WriteTo(Writer);
        }
        else if (plain == typeof(double))
        {
            Writer.WriteNumberValue(LenientJson.ToReal(ref reader) ?? throw Wrong(ref reader, "a number"));
        }
        else
        {
            WriteWhole(ref reader, plain);
        }
    }

    protected override Exception Refusal(string message) => ConfigEntryException.Form(Path.ToString(), message);

    protected override ReadOnlySpan<char> KeyOf(ReadOnlySpan<char> name) => Key(name.ToString());

    private void WriteWhole(ref Utf8JsonReader reader, Type type)
    {
        Int128 largest = type == typeof(ulong) ? ulong.MaxValue : (ulong)(type == typeof(int) ? int.MaxValue : long.MaxValue);
        if (LenientJson.ToInteger(ref reader) is not { } number || Int128.Abs(number) > largest)
        {
            throw Wrong(ref reader, "an integer");
        }

        if (number < 0)
        {
            throw Refusal($"field \"{Path}\" must not be negative");
        }

        Writer.WriteNumberValue((ulong)number);
    }

    private string? QualifiedField(JsonTypeInfo type) => entryName is null ? null : EntryNamespaces.QualifiedField(type.Type);

    private static string ReadAhead(Utf8JsonReader reader, string field, string path)
    {
        var (key, full) = (Key(field), FieldPath.Join(path, field));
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

        return LenientJson.ToText(ref reader) ?? throw ConfigEntryException.Form(path, Mismatch(ref reader, path, "a string"));
    }

    private static Dictionary<string, Member> MembersOf(JsonTypeInfo type, string? qualified)
    {
        var members = type.Properties
            .Where(property => property.Name != nameof(ConfigEntry.Kind) && !IsReference(Key(property.Name), qualified))
            .Select((property, ordinal) => new Member(ordinal, property.Name, type.Options.GetTypeInfo(property.PropertyType)))
            .ToDictionary(member => Key(member.Name), StringComparer.Ordinal);
        if (type.Type == typeof(ServiceConsumer))
        {
            // Its name before Consul 1.14.
            members[Key("PeerName")] = members[Key(nameof(ServiceConsumer.Peer))];
        }

        return members;
    }

    private static bool IsReference(string key, string? qualified) =>
        qualified is not null && (key == Key(qualified) || key == Key(EntryNamespaces.Field));

    private static string Key(string name) => name.Replace("_", "", StringComparison.Ordinal).ToLowerInvariant();
}
