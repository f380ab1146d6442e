using System.ComponentModel.DataAnnotations;
using System.Text.Json.Serialization;

namespace Konsul.Mesh.Contracts.Diagnosis;

/// <summary>One check and what it found.</summary>
public sealed record MeshCheck
{
    /// <summary>This is the part of the mesh that the check examines.</summary>
    [AllowedValues("cluster", "proxies", "services", "config", "kubernetes")]
    public string Category { get; set; } = "";

    /// <summary>This is a stable name, such as `proxy-sync`.</summary>
    [JsonPropertyName("ID")]
    public string Id { get; set; } = "";

    /// <summary>This states what holds if the check passes.</summary>
    public string Description { get; set; } = "";

    /// <summary>This is the status of the most severe finding, or `ok` without findings.</summary>
    [AllowedValues(DiagnosisStatus.Ok, DiagnosisStatus.Skipped, DiagnosisStatus.Warning, DiagnosisStatus.Error)]
    public string Status { get; set; } = "";

    /// <summary>There are at most 50 findings, and the most severe come first.</summary>
    public IReadOnlyList<CheckFinding> Findings { get; set; } = [];

    /// <summary>This counts the findings beyond the first 50.</summary>
    public int OmittedFindings { get; set; }
}
