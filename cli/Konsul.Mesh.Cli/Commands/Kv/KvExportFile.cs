using System.Buffers.Text;
using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Cli.Commands.Kv;

/// <summary>Reads the format of <c>kv export</c>, Consul's included. It refuses whatever it would have to guess or to ignore.</summary>
internal static class KvExportFile
{
    private static readonly string[] Fields = ["key", "flags", "value", "namespace", "partition"];

    /// <summary>What a listing of the HTTP API has in addition. These describe a stored key, and cannot be written.</summary>
    private static readonly string[] ListingFields = ["CreateIndex", "ModifyIndex", "LockIndex", "Session"];

    /// <param name="chosenNamespace">That of <c>--namespace</c>, if any.</param>
    /// <param name="folder">Where the keys go: empty, or with a slash at its end.</param>
    /// <exception cref="CliException">Names the entry and its fault.</exception>
    public static List<Entry> Parse(byte[] json, string? chosenNamespace, string folder)
    {
        List<Entry> entries = [];
        Dictionary<string, Entry> byKey = new(StringComparer.Ordinal);
        foreach (var (index, item) in ParseArray(json).Index())
        {
            try
            {
                var entry = ReadEntry(item, chosenNamespace);
                if (folder.Length > 0)
                {
                    entry = entry with { Key = folder + entry.Key.TrimStart('/') };
                }

                var key = NamespacedKey.Of(entry.Namespace ?? chosenNamespace ?? "", entry.Key);
                if (byKey.TryAdd(key, entry))
                {
                    entries.Add(entry);
                }
                else if (byKey[key].Value != entry.Value || byKey[key].Flags != entry.Flags)
                {
                    throw new FormatException($"repeats the key \"{DisplayText.Of(entry.Key)}\" with another value or other flags");
                }
            }
            catch (FormatException e)
            {
                throw new CliException(CliExit.BadFile, $"entry {index + 1} of the input {e.Message}");
            }
            catch (InvalidOperationException)
            {
                throw new CliException(CliExit.BadFile, $"entry {index + 1} of the input has a \\u escape that is half of a character");
            }
        }

        return entries;
    }

    private static JsonArray ParseArray(byte[] json)
    {
        try
        {
            return JsonNode.Parse(json, documentOptions: new() { AllowDuplicateProperties = false }) as JsonArray
                ?? throw new CliException(CliExit.BadFile, "the input must be a JSON array in the format of kv export");
        }
        catch (JsonException e)
        {
            var cause = e.LineNumber is { } line ? $"line {line + 1}, byte {e.BytePositionInLine}" : "an entry repeats a field";
            throw new CliException(CliExit.BadFile, $"the input is not valid JSON: {cause}");
        }
    }

    private static Entry ReadEntry(JsonNode? item, string? chosenNamespace)
    {
        CheckFields(item as JsonObject ?? throw new FormatException("must be an object with a key and a value"));
        var key = StringOf(item, "key");
        if (key is "" or ['\0', ..])
        {
            throw new FormatException("must have a key that is not empty, and does not begin with a NUL character");
        }

        var flags = 0UL;
        if (item.Text("flags") is { Length: > 0 } text && !ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out flags))
        {
            throw new FormatException("has flags that are not a whole number of 0 or more");
        }

        // The value may be a secret, so no message shows it.
        var value = StringOf(item, "value");
        if (!Base64.IsValid(value))
        {
            throw new FormatException("has a value that is not Base64; to write plain text, use kv apply");
        }

        if (!NamespacedKey.IsDefault(StringOf(item, "partition")))
        {
            throw new FormatException("is of another partition than default, and there are no partitions here");
        }

        return new Entry(NamespaceOf(item, chosenNamespace), key, flags, Convert.ToBase64String(Convert.FromBase64String(value)));
    }

    private static void CheckFields(JsonObject item)
    {
        var comparer = StringComparer.OrdinalIgnoreCase;
        var names = item.Select(field => field.Key).ToList();
        if (names.Except(Fields, comparer).Except(ListingFields, comparer).FirstOrDefault() is { } unknown)
        {
            throw new FormatException($"has the unknown field \"{DisplayText.Of(unknown)}\"; it takes key, flags, value and namespace");
        }

        if (names.Distinct(comparer).Count() < names.Count)
        {
            throw new FormatException("repeats a field");
        }
    }

    private static string? NamespaceOf(JsonNode? item, string? chosen)
    {
        var own = StringOf(item, "namespace");
        if (own.Length == 0)
        {
            return null;
        }

        if (NamespacedKey.CheckNamespace(own) is { } reason)
        {
            throw new FormatException($"has the namespace \"{DisplayText.Of(own)}\", which {reason}");
        }

        return chosen is null || chosen == own
            ? own
            : throw new FormatException($"is of the namespace {own}, but the command's namespace is {chosen}; remove one of the two");
    }

    /// <returns>Empty if the field is absent or null.</returns>
    private static string StringOf(JsonNode? item, string field)
    {
        if (item.Member(field)?.GetValueKind() is null or JsonValueKind.String)
        {
            return item.Text(field);
        }

        var advice = field == "value" ? "; values are Base64 in quotes, and kv apply writes plain ones" : "";
        throw new FormatException($"has a {field} that is not a string{advice}");
    }

    /// <param name="Namespace">Null for that of the command.</param>
    /// <param name="Value">Base64.</param>
    public sealed record Entry(string? Namespace, string Key, ulong Flags, string Value);
}
