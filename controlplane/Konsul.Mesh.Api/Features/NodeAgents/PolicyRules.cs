namespace Konsul.Mesh.Api.Features.NodeAgents;

public sealed record PolicyRules(string Id, string Rules);
