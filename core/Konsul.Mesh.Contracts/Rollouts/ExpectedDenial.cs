namespace Konsul.Mesh.Contracts.Rollouts;

/// <summary>Recent calls that the intentions of a guarded change deny.</summary>
public sealed record ExpectedDenial
{
    /// <summary>The calling service.</summary>
    public string Source { get; set; } = "";

    /// <summary>The called service or external host.</summary>
    public string Destination { get; set; } = "";

    /// <summary>How many recent calls would have been denied.</summary>
    public long Count { get; set; }
}
