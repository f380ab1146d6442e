namespace Konsul.Mesh.Api.Features.NodeAgents;

/// <param name="Tags">Set with EnableTagOverride, where the catalog's tags win.</param>
public sealed record ServiceDigest(ulong ModifyIndex, List<string>? Tags);
