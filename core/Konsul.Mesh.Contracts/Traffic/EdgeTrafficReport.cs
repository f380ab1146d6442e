namespace Konsul.Mesh.Contracts.Traffic;

/// <summary>The traffic between each pair of services.</summary>
public sealed record EdgeTrafficReport
{
    /// <summary>The figures cover this period.</summary>
    public ObservedWindow Window { get; set; } = new();

    /// <summary>The edges are sorted by source and destination.</summary>
    public IReadOnlyList<EdgeTraffic> Edges { get; set; } = [];
}
