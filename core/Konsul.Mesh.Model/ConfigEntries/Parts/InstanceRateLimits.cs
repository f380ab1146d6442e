namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>Limits that each instance enforces locally.</summary>
public sealed record InstanceRateLimits
{
    /// <summary>Sets the limits that each sidecar enforces alone, without Redis.</summary>
    public InstanceRateLimit? InstanceLevel { get; init; }
}
