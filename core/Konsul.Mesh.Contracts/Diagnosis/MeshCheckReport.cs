namespace Konsul.Mesh.Contracts.Diagnosis;

/// <summary>The results of checking the servers, the proxies and the configuration.</summary>
public sealed record MeshCheckReport
{
    /// <summary>This is true if no check found an error.</summary>
    public bool Success { get; set; }

    /// <summary>The checks are grouped by category. Those of Kubernetes appear only once a controller has reported.</summary>
    public IReadOnlyList<MeshCheck> Checks { get; set; } = [];
}
