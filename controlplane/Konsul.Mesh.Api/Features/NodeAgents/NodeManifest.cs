namespace Konsul.Mesh.Api.Features.NodeAgents;

/// <summary>The catalog's entries that belong to an agent, by ID.</summary>
public sealed record NodeManifest(Dictionary<string, ServiceDigest> Services, Dictionary<string, CheckDigest> Checks);
