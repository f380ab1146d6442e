using System.Buffers;
using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Model.ConfigEntries;

/// <summary>Parses entries from JSON. Any input yields an individually valid entry or an exception with a user-facing message.</summary>
public static class ConfigEntryReader
{
    private const int MaxDepth = 32;

    /// <summary>All kinds, in order.</summary>
    public static ImmutableArray<string> Kinds { get; } = [.. ConfigEntryKind.All.Keys.Order(StringComparer.Ordinal)];

    /// <summary>The kinds that people write. The others are <see cref="IAttachedEntry"/>, which Consul lacks.</summary>
    public static ImmutableArray<string> AuthoredKinds { get; } = Kinds.Remove(AttachedListeners.KindWord).Remove(AttachedRoute.KindWord);

    public static bool IsKind(string word) => ConfigEntryKind.All.ContainsKey(word);

    /// <summary>Whether entries of the kind belong to a namespace. The others apply to the whole mesh.</summary>
    public static bool IsNamespaced(string kind) =>
        ConfigEntryKind.All.TryGetValue(kind, out var known) && EntryNamespaces.QualifiedField(known.Type.Type) is not null;

    /// <summary>Parses, normalizes and validates an entry, without cross-entry checks.</summary>
    /// <exception cref="ConfigEntryException">Names the member and says what is wrong.</exception>
    public static ConfigEntry Read(ReadOnlySpan<byte> json)
    {
        try
        {
            return Check(Decode(json, KindOf(json)));
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            throw Unreadable(e, json.IsEmpty);
        }
    }

    /// <summary>Like <see cref="Read"/>, plus the checks for new entries only: cost and <see cref="SupportedSettings"/>.</summary>
    /// <param name="json">A request's body.</param>
    /// <param name="authorize">Sees the entry before it is validated, which compiles its patterns; throws to refuse it.</param>
    /// <param name="ns">The namespace of an entry that names none; empty for the default one.</param>
    /// <param name="budget">Shared by the entries of one request.</param>
    /// <exception cref="ConfigEntryException">Names the member and says what is wrong.</exception>
    public static ConfigEntry ReadNew(
        ReadOnlySpan<byte> json, Action<ConfigEntry>? authorize = null, string ns = "", RegexBudget? budget = null)
    {
        ConfigEntry entry;
        try
        {
            entry = JsonLimits.Check(json, MaxDepth) is { } exceeded
                ? throw ConfigEntryException.Form("", exceeded)
                : WithName(Decode(json, KindOf(json), ns, isNew: true));
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            throw Unreadable(e, json.IsEmpty);
        }

        authorize?.Invoke(entry);
        new PatternLimits(budget).Entry(entry);
        entry = Check(entry);
        SupportedSettings.Require(entry);
        OpenSettings.Refuse(entry);
        return entry;
    }

    /// <summary>Reads the permissions of an intention and checks them.</summary>
    /// <param name="json">A list.</param>
    /// <param name="path">Its name, for messages.</param>
    /// <exception cref="ConfigEntryException">Names the member and says what is wrong.</exception>
    public static ImmutableArray<IntentionPermission> ReadPermissions(ReadOnlySpan<byte> json, string path, string destination)
    {
        var permissions = ReadForm(json, ConfigEntryJson.Default.ImmutableArrayIntentionPermission, path, isNew: true);
        new PatternLimits().Permissions(path, permissions);
        IntentionRules.Permissions(path, destination, permissions);
        return permissions;
    }

    /// <summary>Reads any form whose names and values follow the rules of entries.</summary>
    /// <exception cref="ConfigEntryException">Names the member and says what is wrong.</exception>
    internal static T ReadForm<T>(ReadOnlySpan<byte> json, JsonTypeInfo<T> type, string path = "", bool isNew = false)
    {
        try
        {
            return (T)Decode(json, type, path, isNew);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            throw Unreadable(e, json.IsEmpty);
        }
    }

    /// <summary>Parses without validation, for entries stored by a version with different rules.</summary>
    /// <exception cref="ConfigEntryException">Not an entry.</exception>
    public static ConfigEntry ReadStored(ReadOnlySpan<byte> json)
    {
        try
        {
            return Decode(json, KindOf(json));
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            throw ConfigEntryException.Form("", $"invalid stored config entry: {e.Message}");
        }
    }

    /// <summary>Checks an entry by itself.</summary>
    /// <returns>Its normal form.</returns>
    /// <exception cref="ConfigEntryException">Names the member and says what is wrong.</exception>
    public static ConfigEntry Check(ConfigEntry entry)
    {
        var kind = ConfigEntryKind.All[entry.Kind];
        entry = WithName(entry);
        Rule.Name(kind, entry.Name);
        Rule.Meta("Meta", entry.Meta);
        return kind.Check(entry);
    }

    /// <summary>Consul's client omits the name for kinds that have only one entry.</summary>
    private static ConfigEntry WithName(ConfigEntry entry) =>
        entry.Name.Length == 0 ? entry with { Name = ConfigEntryKind.All[entry.Kind].OnlyName } : entry;

    private static ConfigEntry Decode(ReadOnlySpan<byte> json, ConfigEntryKind kind, string ns = "", bool isNew = false)
    {
        var reader = new Utf8JsonReader(json, new JsonReaderOptions { MaxDepth = MaxDepth });
        reader.Read();
        var (own, name) = IsNamespaced(kind.Word) ? CanonicalEntry.ReadReference(reader, nameof(ConfigEntry.Name), "") : ("", "");
        var qualified = name.Length == 0 ? "" : QualifiedName.Of(own.Length > 0 ? own : ns, name);
        var dropped = new List<SettingWarning>();
        var entry = (ConfigEntry)Decode(json, kind.Type, "", isNew, qualified, dropped);
        return dropped.Count == 0 ? entry : entry with { DroppedSettings = [.. dropped] };
    }

    private static object Decode(
        ReadOnlySpan<byte> json, JsonTypeInfo type, string path, bool isNew, string? entryName = null,
        List<SettingWarning>? dropped = null)
    {
        var canonical = new ArrayBufferWriter<byte>(json.Length + 16);
        var reader = new Utf8JsonReader(json, new JsonReaderOptions { MaxDepth = MaxDepth });
        reader.Read();
        using (var writer = new Utf8JsonWriter(canonical, new JsonWriterOptions { SkipValidation = true }))
        {
            var entry = new CanonicalEntry(writer, entryName, dropped) { IsNew = isNew };
            if (path.Length > 0)
            {
                entry.Path.Enter(path);
            }

            entry.Write(ref reader, type);
        }

        if (reader.Read())
        {
            throw ConfigEntryException.Form("", "unexpected data after the JSON value");
        }

        return JsonSerializer.Deserialize(canonical.WrittenSpan, type)!;
    }

    private static ConfigEntryException Unreadable(Exception e, bool empty) => ConfigEntryException.Form("", e switch
    {
        _ when empty => "EOF",
        JsonException json => $"invalid JSON at line {json.LineNumber + 1}, byte {json.BytePositionInLine}",

        // The reader throws this for a string that is not UTF-8.
        _ => "invalid UTF-8 in a string",
    });

    private static ConfigEntryKind KindOf(ReadOnlySpan<byte> json)
    {
        var reader = new Utf8JsonReader(json, new JsonReaderOptions { MaxDepth = MaxDepth });
        reader.Read();
        if (reader.TokenType != JsonTokenType.StartObject)
        {
            throw ConfigEntryException.Form("", "expected a JSON object");
        }

        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            var isKind = string.Equals(reader.GetString(), "kind", StringComparison.OrdinalIgnoreCase);
            reader.Read();
            if (isKind && reader.TokenType == JsonTokenType.String)
            {
                var word = reader.GetString()!;
                return ConfigEntryKind.All.GetValueOrDefault(word)
                    ?? throw ConfigEntryException.Form("Kind", $"invalid config entry kind: {DisplayText.Of(word)}");
            }

            reader.Skip();
        }

        throw ConfigEntryException.Form("", "Payload does not contain a kind/Kind key at the top level");
    }
}
