using System.Globalization;
using System.Net;
using System.Text.Json.Nodes;
using k8s;
using k8s.Autorest;
using k8s.Models;
using Konsul.Mesh.Formats.GatewayApi;

namespace Konsul.Mesh.Kubernetes.Runtime;

/// <summary>Builds the status conditions of one generation of a resource.</summary>
/// <param name="Old">The object that holds the current conditions, whose transition times are kept.</param>
internal readonly record struct Conditions(long? Generation, JsonNode? Old, DateTimeOffset Now)
{
    public const string ControllerName = "konsul.io/mesh-controller";

    private const int MaxMessageLength = 4096;

    /// <summary>True unless there is a problem.</summary>
    public JsonObject Of(string type, Problem? problem) => Of(type, problem is null, problem);

    public JsonObject Of(string type, bool? isTrue, Problem? cause)
    {
        var status = isTrue?.ToString() ?? "Unknown";
        var unchanged = (Old?["conditions"] as JsonArray)
            ?.FirstOrDefault(c => c?["type"]?.ToString() == type && c["status"]?.ToString() == status);
        return new JsonObject
        {
            ["type"] = type,
            ["status"] = status,
            ["reason"] = cause?.Reason ?? type,
            ["message"] = cause is null ? "" : cause.Message[..Math.Min(cause.Message.Length, MaxMessageLength)],
            ["observedGeneration"] = Generation,
            ["lastTransitionTime"] = unchanged?["lastTransitionTime"]?.DeepClone()
                ?? Now.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss'Z'", CultureInfo.InvariantCulture),
        };
    }

    /// <summary>The reason and the message of a condition that is false; null if it is not.</summary>
    public static Problem? Failure(JsonNode? holder, string type) =>
        (holder?["conditions"] as JsonArray)?.FirstOrDefault(c => $"{c?["type"]}" == type && $"{c?["status"]}" == "False") is { } failed
            ? new($"{failed["reason"]}", $"{failed["message"]}")
            : null;

    /// <summary>Writes the status, unless the resource has changed since it was cached.</summary>
    public static async Task WriteAsync(
        IKubernetes client, ResourceType type, CustomResource resource, JsonObject status, CancellationToken cancellationToken)
    {
        var metadata = new JsonObject { ["resourceVersion"] = resource.ResourceVersion() };
        var patch = new V1Patch(
            new JsonObject { ["metadata"] = metadata, ["status"] = status }.ToJsonString(), V1Patch.PatchType.MergePatch);
        try
        {
            await (resource.Namespace() is { } ns
                ? client.CustomObjects.PatchNamespacedCustomObjectStatusAsync(
                    patch, type.Group, type.Version, ns, type.Plural, resource.Name(), cancellationToken: cancellationToken)
                : client.CustomObjects.PatchClusterCustomObjectStatusAsync(
                    patch, type.Group, type.Version, type.Plural, resource.Name(), cancellationToken: cancellationToken));
        }
        catch (HttpOperationException e) when (e.Response.StatusCode is HttpStatusCode.Conflict or HttpStatusCode.NotFound)
        {
            // The change that came first is on its way to the cache, and queues the resource again.
        }
    }
}
