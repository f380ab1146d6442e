namespace Konsul.Mesh.Proxy.Xds.Lrs;

/// <summary>Where some of the app's calls went.</summary>
/// <param name="Destination">The qualified service, with its peer if it has one.</param>
/// <param name="Datacenter">The destination's, even if it is the app's own.</param>
/// <param name="ReachedProxy">Whether a sidecar or gateway received the calls, and so reports them too.</param>
public readonly record struct LoadEdge(string Destination, string Datacenter, string Subset, bool ReachedProxy);
