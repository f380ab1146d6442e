namespace Konsul.Mesh.Contracts.Traffic;

/// <summary>A graph of the services and their calls, with a limited number of nodes.</summary>
public sealed record ServiceMap
{
    /// <summary>The figures cover this period.</summary>
    public ObservedWindow Window { get; set; } = new();

    /// <summary>This is true if some nodes are groups of services.</summary>
    public bool Aggregated { get; set; }

    /// <summary>This counts the services in scope, whether or not they are shown.</summary>
    public int TotalServices { get; set; }

    /// <summary>These are the services, groups and outside hosts that are shown.</summary>
    public IReadOnlyList<MapNode> Nodes { get; set; } = [];

    /// <summary>
    /// There are at most four edges for each node of the limit. Those with errors or denials are kept first, and then the busiest.
    /// </summary>
    public IReadOnlyList<MapEdge> Edges { get; set; } = [];

    /// <summary>This counts the edges that were left out.</summary>
    public int OmittedEdges { get; set; }
}
