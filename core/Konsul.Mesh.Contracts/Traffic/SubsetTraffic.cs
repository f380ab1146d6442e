namespace Konsul.Mesh.Contracts.Traffic;

/// <summary>The calls to one subset of a service in one datacenter.</summary>
public sealed record SubsetTraffic
{
    /// <summary>This is empty for calls that named no subset.</summary>
    public string Subset { get; set; } = "";

    /// <summary>The calls went to this datacenter.</summary>
    public string Datacenter { get; set; } = "";

    /// <summary>These are the figures of the calls.</summary>
    public CallStats Stats { get; set; } = new();
}
