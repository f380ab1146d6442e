namespace Konsul.Mesh.Server.Features.Liveness;

/// <summary>A sidecar's or gateway's registration.</summary>
internal readonly record struct ProxyKey(string Node, string Id);
