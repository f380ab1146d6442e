using System.Text.Json.Nodes;
using Konsul.Mesh.Kubernetes.Webhooks;
using Konsul.Mesh.Model.Warnings;

namespace Konsul.Mesh.Kubernetes.Resources;

/// <summary>
/// Refuses a resource that is invalid by itself. Problems that depend on other resources are reported in its status instead, so that a set
/// of manifests applies in any order.
/// </summary>
internal sealed class ResourceValidator(string releaseNamespace) : IAdmissionValidator
{
    public Task<AdmissionResult> ValidateAsync(AdmissionRequest request, CancellationToken cancellation)
    {
        var kind = ResourceKind.All.FirstOrDefault(k => k.Name == request.Kind && k.Type.Group == request.Group);
        var spec = request.Object?["spec"];

        // Labels and finalizers of an invalid resource must stay editable.
        if (kind is null || request.Object is null || (request.OldObject is { } old && JsonNode.DeepEquals(spec, old["spec"])))
            return Task.FromResult(AdmissionResult.Allowed);
        var id = new ResourceId(kind, request.Namespace, request.Object["metadata"]?["name"]?.ToString() ?? request.Name);
        var parsed = new ParsedResource(id, spec as JsonObject, releaseNamespace);
        return Task.FromResult(
            parsed.Problem is { } problem ? AdmissionResult.Denied(problem.Message)
            : parsed.Entry is { } entry && SettingWarnings.Of(entry).Select(w => $"{w}").ToList() is [_, ..] warnings
                ? new AdmissionResult { Warnings = warnings }
            : AdmissionResult.Allowed);
    }
}
