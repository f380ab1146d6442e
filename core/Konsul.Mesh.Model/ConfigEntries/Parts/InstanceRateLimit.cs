using System.Collections.Immutable;

namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>A per-instance request rate limit.</summary>
public sealed record InstanceRateLimit
{
    /// <summary>Limits the requests that match none of <c>Routes</c>.</summary>
    /// <field default="no limit"/>
    public int RequestsPerSecond { get; init; }

    /// <summary>Sets how many requests may arrive at once.</summary>
    /// <field default="`RequestsPerSecond`"/>
    public int RequestsMaxBurst { get; init; }

    /// <summary>Gives up to 99 paths a limit of their own. The first item that matches applies.</summary>
    public ImmutableArray<InstanceRouteLimit> Routes { get; init => field = value.IsDefault ? [] : value; } = [];
}
