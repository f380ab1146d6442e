namespace Konsul.Mesh.Proxy.Xds.Lrs;

/// <summary>The app's calls in one interval.</summary>
/// <param name="IsComplete">False if calls are missing, because a limit was reached.</param>
public sealed record CollectedLoad(IReadOnlyDictionary<LoadEdge, LoadCounts> Edges, bool IsComplete);
