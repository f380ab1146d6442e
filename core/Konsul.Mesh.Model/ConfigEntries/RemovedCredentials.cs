using System.Text.Json.Nodes;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Model.ConfigEntries;

/// <summary>Shows the earlier versions of one config entry without the credentials that it no longer has.</summary>
/// <remarks>
/// The reader can get the current entry anyway, so a credential that is still in it stays, and a diff does not take it for a change. For
/// the same reason each removed credential gets its own mask: <c>****</c>, <c>**** (2)</c> and so on.
/// </remarks>
/// <param name="current">Null hides every credential, as for an entry that was deleted.</param>
public sealed class RemovedCredentials(ConfigEntry? current)
{
    /// <summary>The members that hold the value of the header or parameter that their object names.</summary>
    private static readonly string[] ValueMembers = ["Value", "Exact", "Prefix", "Suffix", "Contains", "Regex"];

    private readonly HashSet<string> _kept = [.. CredentialsIn(JsonOf(current), isSecret: false).Select(found => found.Text)];
    private readonly Dictionary<string, int> _numbers = [];

    public JsonObject? Hide(ConfigEntry? entry) => HideIn(JsonOf(entry));

    /// <summary>Masks an entry's JSON in place, and returns it.</summary>
    public JsonObject? HideIn(JsonObject? json)
    {
        foreach (var (node, text, masked) in CredentialsIn(json, isSecret: false).Where(found => !_kept.Contains(found.Text)).ToList())
        {
            _numbers.TryAdd(text, _numbers.Count + 1);
            var shown = JsonValue.Create(_numbers[text] == 1 ? masked : $"{masked} ({_numbers[text]})");
            if (node.Parent is JsonArray list)
            {
                list[node.GetElementIndex()] = shown;
            }
            else
            {
                node.Parent![node.GetPropertyName()] = shown;
            }
        }

        return json;
    }

    private static IEnumerable<Credential> CredentialsIn(JsonNode? node, bool isSecret)
    {
        switch (node)
        {
            case JsonObject members:
                var namesSecret = members.Any(member => IsOneOf(member.Key, "Name", "Key") && IsSecretName(TextOf(member.Value)));
                return members.SelectMany(member => CredentialsIn(
                    member.Value, Redactor.IsSecretName(member.Key) || (namesSecret && IsOneOf(member.Key, ValueMembers))));
            case JsonArray items:
                return items.SelectMany(item => CredentialsIn(item, isSecret));
            default:
                var text = TextOf(node);
                var masked = isSecret ? Redactor.Mask : Redactor.Redact(text);

                // A mask from the history is numbered too, or a diff would take it for the credential that gets the same mask here.
                var isCredential = masked != text || text.Contains(Redactor.Mask, StringComparison.Ordinal);
                return text.Length > 0 && isCredential ? [new(node!, text, masked)] : [];
        }
    }

    private static JsonObject? JsonOf(ConfigEntry? entry) =>
        entry is null ? null : JsonNode.Parse(ConfigEntryWriter.ToBytes(entry))!.AsObject();

    /// <summary>Some names, such as <c>key</c>, are secret only in a query.</summary>
    private static bool IsSecretName(string name) => Redactor.IsSecretName(name) || Redactor.Redact($"/?{name}=x") != $"/?{name}=x";

    private static bool IsOneOf(string member, params string[] names) => names.Contains(member, StringComparer.OrdinalIgnoreCase);

    private static string TextOf(JsonNode? node) => node is JsonValue value && value.TryGetValue(out string? text) ? text : "";

    private sealed record Credential(JsonNode Node, string Text, string Masked);
}
