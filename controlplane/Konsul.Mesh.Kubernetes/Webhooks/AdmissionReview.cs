using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Konsul.Mesh.Injection;

namespace Konsul.Mesh.Kubernetes.Webhooks;

/// <summary>The wire format of admission.k8s.io/v1.</summary>
internal static class AdmissionReview
{
    public const string ApiVersion = "admission.k8s.io/v1";

    /// <exception cref="JsonException">The body is not an AdmissionReview with a request.</exception>
    public static (string Uid, AdmissionRequest Request) Read(JsonNode? review)
    {
        var request = review.At("request");
        if (review.TextAt("apiVersion") != ApiVersion || request.TextAt("uid") is not { } uid)
            throw new JsonException($"expected an AdmissionReview of {ApiVersion} with request.uid");
        return (uid, new AdmissionRequest(
            request.TextAt("operation") ?? "",
            request.TextAt("kind", "group") ?? "",
            request.TextAt("kind", "kind") ?? "",
            request.TextAt("namespace") ?? "",
            request.TextAt("name") ?? "",
            request.At("object") as JsonObject,
            request.At("oldObject") as JsonObject,
            request.TextAt("dryRun") == "true"));
    }

    public static JsonObject Write(string uid, AdmissionResult result)
    {
        var response = new JsonObject { ["uid"] = uid, ["allowed"] = result.IsAllowed };
        if (result.Message is { } message)
            response["status"] = new JsonObject { ["code"] = 400, ["message"] = message };
        if (result.Warnings.Count > 0)
            response["warnings"] = new JsonArray([.. result.Warnings.Select(warning => (JsonNode)warning)]);
        if (result.Patch is { Count: > 0 } patch)
        {
            response["patchType"] = "JSONPatch";
            response["patch"] = Convert.ToBase64String(Encoding.UTF8.GetBytes(patch.ToJsonString()));
        }

        return new JsonObject { ["apiVersion"] = ApiVersion, ["kind"] = "AdmissionReview", ["response"] = response };
    }
}
