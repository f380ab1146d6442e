namespace Konsul.Mesh.Contracts.Traffic;

/// <summary>The calls from one node of the map to another.</summary>
public sealed record MapEdge
{
    /// <summary>This is the ID of the calling node.</summary>
    public string Source { get; set; } = "";

    /// <summary>This is the ID of the called node.</summary>
    public string Destination { get; set; } = "";

    /// <summary>These are the figures of the calls.</summary>
    public CallStats Stats { get; set; } = new();
}
