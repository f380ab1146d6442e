namespace Konsul.Mesh.Api.Features.Workloads;

/// <summary>A sidecar's or gateway's registration.</summary>
public readonly record struct ProxyKey(string Node, string Id);
