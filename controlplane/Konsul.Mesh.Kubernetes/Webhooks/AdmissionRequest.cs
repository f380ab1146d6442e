using System.Text.Json.Nodes;

namespace Konsul.Mesh.Kubernetes.Webhooks;

/// <summary>The request of an AdmissionReview.</summary>
/// <param name="Operation">CREATE, UPDATE, DELETE or CONNECT.</param>
/// <param name="Name">Empty if the API server will generate it.</param>
internal sealed record AdmissionRequest(
    string Operation, string Group, string Kind, string Namespace, string Name, JsonObject? Object, JsonObject? OldObject, bool DryRun);
