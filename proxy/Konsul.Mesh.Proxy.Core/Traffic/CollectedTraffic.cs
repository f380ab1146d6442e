namespace Konsul.Mesh.Proxy.Core.Traffic;

/// <summary>The traffic of one interval.</summary>
/// <param name="Edges">Those with traffic or open connections.</param>
/// <param name="Dropped">Requests and connections of the edges that exceeded the limit.</param>
public sealed record CollectedTraffic(IReadOnlyList<KeyValuePair<EdgeKey, EdgeStats>> Edges, long Dropped)
{
    /// <summary>Requests that matched no host or route, and so have no destination.</summary>
    public long Unrouted { get; init; }
}
