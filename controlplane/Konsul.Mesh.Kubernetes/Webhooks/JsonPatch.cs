using System.Text.Json.Nodes;

namespace Konsul.Mesh.Kubernetes.Webhooks;

/// <summary>Builds JSON Patch documents (RFC 6902).</summary>
internal static class JsonPatch
{
    public const string Add = "add";

    /// <summary>The operations that turn <paramref name="before"/> into <paramref name="after"/>.</summary>
    public static JsonArray Diff(JsonNode before, JsonNode after) => [.. Diff("", before, after)];

    public static JsonObject Operation(string op, string path, JsonNode? value) =>
        new() { ["op"] = op, ["path"] = path, ["value"] = value };

    private static IEnumerable<JsonNode> Diff(string path, JsonNode? before, JsonNode? after) => (before, after) switch
    {
        _ when JsonNode.DeepEquals(before, after) => [],
        (JsonObject old, JsonObject now) =>
        [
            .. old.Where(m => !now.ContainsKey(m.Key)).Select(m => new JsonObject { ["op"] = "remove", ["path"] = Member(path, m.Key) }),
            .. now.SelectMany(m => old.ContainsKey(m.Key)
                ? Diff(Member(path, m.Key), old[m.Key], m.Value)
                : [Operation(Add, Member(path, m.Key), m.Value?.DeepClone())]),
        ],
        (JsonArray old, JsonArray now) when old.Count == now.Count => old.SelectMany((item, i) => Diff($"{path}/{i}", item, now[i])),
        _ => [Operation("replace", path, after?.DeepClone())],
    };

    private static string Member(string path, string name) =>
        $"{path}/{name.Replace("~", "~0", StringComparison.Ordinal).Replace("/", "~1", StringComparison.Ordinal)}";
}
