namespace Konsul.Mesh.Api.Features.NodeAgents;

/// <param name="Index">The server's applied index.</param>
/// <param name="Manifest">Null if the agent has this version.</param>
public sealed record SyncResponse(ulong Index, string Version, NodeManifest? Manifest);
