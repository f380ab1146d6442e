using System.ComponentModel.DataAnnotations;
using System.Text.Json.Nodes;

namespace Konsul.Mesh.Contracts.Rehearsal;

/// <summary>A change to judge by the observed calls. Nothing is written.</summary>
public sealed record RehearsalRequest
{
    /// <summary>
    /// These are the config entries to write, at most 50,000. Kinds other than `service-intentions` can be prerequisites, such as a
    /// protocol.
    /// </summary>
    public IReadOnlyList<JsonObject> Entries { get; set; } = [];

    /// <summary>The intentions of these destinations are deleted first.</summary>
    public IReadOnlyList<string> Delete { get; set; } = [];

    /// <summary>This default intention policy is assumed. Null keeps that of the servers.</summary>
    [AllowedValues("allow", "deny", null)]
    public string? DefaultPolicy { get; set; }
}
