using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigFiles;

namespace Konsul.Mesh.Cli.ConfigFiles;

/// <summary>Field-by-field diff of two versions of a config entry. It masks credentials, because it ends up in the logs of CI.</summary>
internal static class ConfigDiff
{
    private static readonly JsonSerializerOptions Plain = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <returns>Lines such as <c>~ Routes[0].Destination.Service: "a" -> "b"</c>; empty when both say the same.</returns>
    public static IReadOnlyList<string> Of(ConfigEntry? before, ConfigEntry? after)
    {
        var credentials = new RemovedCredentials(current: null);
        var (old, now) = (Members(before, credentials), Members(after, credentials));
        var lines = new List<string>();
        foreach (var path in old.Keys.Concat(now.Keys).Distinct())
        {
            var line = (old.TryGetValue(path, out var was), now.TryGetValue(path, out var isNow)) switch
            {
                (true, false) => $"- {path}: {was}",
                (false, true) => $"+ {path}: {isNow}",
                _ => was == isNow ? null : $"~ {path}: {was} -> {isNow}",
            };
            if (line is not null)
            {
                lines.Add(line);
            }
        }

        return lines;
    }

    private static Dictionary<string, string> Members(ConfigEntry? entry, RemovedCredentials credentials)
    {
        var members = new Dictionary<string, string>(StringComparer.Ordinal);
        if (entry is not null)
        {
            Walk(credentials.HideIn(JsonNode.Parse(EntryContent.Of(entry))!.AsObject()), "", members);
        }

        return members;
    }

    private static void Walk(JsonNode? node, string path, Dictionary<string, string> members)
    {
        switch (node)
        {
            case JsonObject { Count: > 0 } map:
                foreach (var (name, value) in map)
                {
                    Walk(value, path.Length == 0 ? name : $"{path}.{name}", members);
                }

                break;
            case JsonArray { Count: > 0 } list:
                for (var i = 0; i < list.Count; i++)
                {
                    Walk(list[i], $"{path}[{i}]", members);
                }

                break;
            default:
                members[path] = node?.ToJsonString(Plain) ?? "null";
                break;
        }
    }
}
