using System.ComponentModel.DataAnnotations;

namespace Konsul.Mesh.Contracts.Rollouts;

/// <summary>A version of a service that has asked for a guard.</summary>
public sealed record GuardedVersion
{
    /// <summary>The identity of its instances. Outside the default namespace it is `NAMESPACE/NAME`.</summary>
    public string Service { get; set; } = "";

    /// <summary>The name of the version. On Kubernetes it is that of the ReplicaSet.</summary>
    public string Version { get; set; } = "";

    /// <summary>What has become of it.</summary>
    [AllowedValues(VersionState.Waiting, VersionState.Trial, VersionState.Released, VersionState.Rejected)]
    public string State { get; set; } = "";

    /// <summary>How many of its instances are registered. It is 0 for a version whose verdict is only remembered.</summary>
    public int Instances { get; set; }

    /// <summary>Whether it is not released, but takes the service's calls because no other instance serves.</summary>
    public bool LastResort { get; set; }

    /// <summary>Its running or latest rollout, with the current evidence. It is null if there is none, or it has been dropped.</summary>
    public RolloutReport? Rollout { get; set; }
}
