using System.Collections.Immutable;

namespace Konsul.Mesh.Api.Features.NodeAgents;

/// <summary>A token's policies, so that an agent can authorize requests itself.</summary>
public sealed record TokenGrants(string AccessorId, DateTimeOffset? ExpirationTime, ImmutableArray<PolicyRules> Policies);
