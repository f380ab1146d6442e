using System.IO.Compression;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Proxy.NodeAgent.Servers;

namespace Konsul.Mesh.Proxy.NodeAgent.Local;

/// <summary>Combines two responses to one lookup: the agent's own, for its node, and a cached one, for all other nodes.</summary>
internal static partial class OfflineLookup
{
    /// <returns>
    /// Null if the node has no part in either. The cached response then stands; without one, an empty list would claim that the service
    /// has no instances anywhere.
    /// </returns>
    public static async Task<ResponseBody?> MergeInstancesAsync(string node, ResponseBody own, ResponseBody? cached)
    {
        // Instances pass through one at a time, because a tree of a long list would take many times its size.
        using var merged = new MemoryStream();
        var concernsNode = false;
        await using (var gzip = new GZipStream(merged, CompressionLevel.Fastest))
        await using (var writer = new Utf8JsonWriter(gzip, JsonOutput.Compact))
        {
            writer.WriteStartArray();
            await foreach (var instance in InstancesIn(own))
            {
                concernsNode = true;
                Copy(instance, writer);
            }

            await foreach (var instance in InstancesIn(cached))
            {
                if (IsOwn(node, instance))
                {
                    concernsNode = true;
                }
                else
                {
                    Copy(instance, writer);
                }
            }

            writer.WriteEndArray();
        }

        return concernsNode ? ResponseBody.Of(merged.ToArray(), "gzip") : null;
    }

    /// <inheritdoc cref="MergeInstancesAsync"/>
    public static ResponseBody? MergeServiceNames(ResponseBody own, ResponseBody? cached)
    {
        var names = JsonNode.Parse(own.ToArray())!.AsObject();
        if (names.Count == 0)
        {
            return null;
        }

        foreach (var (name, tags) in cached is null ? [] : JsonNode.Parse(cached.ToArray())!.AsObject())
        {
            names[name] = tags?.DeepClone();
        }

        return ResponseBody.Of(Encoding.UTF8.GetBytes(names.ToJsonString()));
    }

    private static async IAsyncEnumerable<JsonElement> InstancesIn(ResponseBody? list)
    {
        if (list is null)
        {
            yield break;
        }

        await using var content = list.Open();
        await foreach (var instance in JsonSerializer.DeserializeAsyncEnumerable(content, ElementJson.Default.JsonElement))
        {
            yield return instance;
        }
    }

    private static void Copy(JsonElement instance, Utf8JsonWriter writer)
    {
        const int FlushBytes = 16 * 1024;
        instance.WriteTo(writer);
        if (writer.BytesPending >= FlushBytes)
        {
            writer.Flush();
        }
    }

    /// <summary>A sidecar that registered itself on this node is not in the local catalog, and stays as it was cached.</summary>
    private static bool IsOwn(string node, JsonElement instance)
    {
        // The health API has the node as an object, and the catalog API its name.
        var host = instance.GetProperty("Node");
        var name = host.ValueKind == JsonValueKind.Object ? host.GetProperty("Node") : host;
        var isSelfRegistered = instance.TryGetProperty("Checks", out var checks) && checks.ValueKind == JsonValueKind.Array
            && checks.EnumerateArray().Any(check =>
                check.GetProperty("CheckID").GetString()!.StartsWith(LivenessChecks.AppCheckPrefix, StringComparison.Ordinal));
        return name.ValueEquals(node) && !isSelfRegistered;
    }

    [JsonSerializable(typeof(JsonElement))]
    private sealed partial class ElementJson : JsonSerializerContext;
}
