using System.Globalization;
using System.Text.Json.Nodes;

namespace Konsul.Mesh.Server.Features.Secrets;

/// <summary>The JSON of Vault's KV version 2 engine.</summary>
internal static class SecretResponse
{
    public static JsonObject Version(SecretMetadata metadata, int number)
    {
        var json = State(metadata.Versions[number]);
        (json["version"], json["custom_metadata"]) = (number, Custom(metadata));
        return json;
    }

    public static JsonObject Metadata(SecretMetadata metadata) => new()
    {
        ["cas_required"] = metadata.CasRequired,
        ["created_time"] = metadata.Created.UtcDateTime,
        ["current_version"] = metadata.Current,
        ["custom_metadata"] = Custom(metadata),
        ["delete_version_after"] = "0s",
        ["max_versions"] = metadata.MaxVersions,

        // As in Vault, it is 0 until a version has been dropped.
        ["oldest_version"] = metadata.Versions.Keys.FirstOrDefault() is > 1 and var oldest ? oldest : 0,
        ["updated_time"] = metadata.Updated.UtcDateTime,
        ["versions"] = new JsonObject(metadata.Versions.Select(version =>
            KeyValuePair.Create(version.Key.ToString(CultureInfo.InvariantCulture), (JsonNode?)State(version.Value)))),
    };

    /// <summary>The same structure with null for every value, down to a depth; 0 has no limit.</summary>
    public static JsonObject Subkeys(JsonObject fields, int depth) => new(fields.Select(field => KeyValuePair.Create(
        field.Key, field.Value is JsonObject { Count: > 0 } nested && depth != 1 ? (JsonNode?)Subkeys(nested, depth - 1) : null)));

    private static JsonObject State(SecretVersion version) => new()
    {
        ["created_time"] = version.Created.UtcDateTime,
        ["deletion_time"] = version.Deleted is { } deleted ? deleted.UtcDateTime : (JsonNode)"",
        ["destroyed"] = version.Destroyed,
    };

    private static JsonObject? Custom(SecretMetadata metadata) =>
        metadata.Custom.Count == 0 ? null : new(metadata.Custom.Select(pair => KeyValuePair.Create(pair.Key, (JsonNode?)pair.Value)));
}
