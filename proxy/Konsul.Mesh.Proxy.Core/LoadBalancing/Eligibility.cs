namespace Konsul.Mesh.Proxy.Core.LoadBalancing;

/// <summary>Whether a call may use an endpoint despite its ejection, probation or failed health check, in order of preference.</summary>
internal enum Eligibility
{
    /// <summary>It is not excluded, or its cluster is in panic mode and cannot fail over.</summary>
    Eligible,

    /// <summary>It is excluded, but its cluster may panic when nothing else is left.</summary>
    LastResort,

    /// <summary>Outlier detection is overruled, because no other endpoint can be reached.</summary>
    Overruled,

    Never,
}
