using System.Text.Json.Nodes;

namespace Konsul.Mesh.Kubernetes.Webhooks;

/// <summary>The response to an <see cref="AdmissionRequest"/>.</summary>
internal sealed record AdmissionResult
{
    public static AdmissionResult Allowed { get; } = new();

    /// <summary>Why the request is denied; null if it is allowed.</summary>
    public string? Message { get; init; }

    public bool IsAllowed => Message is null;

    /// <summary>Shown by kubectl, whether or not the request is allowed.</summary>
    public IReadOnlyList<string> Warnings { get; init; } = [];

    /// <summary>JSON Patch operations on the object.</summary>
    public JsonArray? Patch { get; init; }

    public static AdmissionResult Denied(string message) => new() { Message = message };
}
