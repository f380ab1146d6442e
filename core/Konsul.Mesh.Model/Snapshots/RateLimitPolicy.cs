using System.Collections.Immutable;
using Konsul.Mesh.Model.ConfigEntries.Parts;

namespace Konsul.Mesh.Model.Snapshots;

/// <summary>A service's rate limits, as enforced by its inbound proxies.</summary>
public sealed record RateLimitPolicy
{
    /// <summary>A request must pass every matching limit.</summary>
    public ImmutableArray<RateLimitRule> Limits { get; init; } = [];

    /// <summary>Per-instance limits. Only the first match applies.</summary>
    public ImmutableArray<RateLimitRule> InstanceLimits { get; init; } = [];

    /// <summary>The number of instances that share the limits; at least 1.</summary>
    public int Instances { get; init; } = 1;

    /// <summary>The qualified names of the ingress gateways, for limits keyed by the client's address.</summary>
    public ImmutableHashSet<string> Gateways { get; init; } = [];

    /// <summary>The service's routes, for limits keyed by route. Unmatched requests have a separate budget.</summary>
    public ImmutableArray<ServiceRouteHttpMatch> Routes { get; init; } = [];
}
