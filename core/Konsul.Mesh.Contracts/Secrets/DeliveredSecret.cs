using System.Text.Json.Nodes;

namespace Konsul.Mesh.Contracts.Secrets;

/// <summary>The current version of a secret, as a sidecar receives it.</summary>
public sealed record DeliveredSecret
{
    /// <summary>This is the path of the secret, such as `services/default/api/db`.</summary>
    public string Path { get; set; } = "";

    /// <summary>This is the number of the version, starting at 1.</summary>
    public int Version { get; set; }

    /// <summary>These are the fields of the secret, in plain text.</summary>
    public JsonObject Data { get; set; } = [];
}
