using System.Collections.Immutable;

namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>
/// Where requests go while a service, or a subset, has no healthy instance: Targets in order, or Service and ServiceSubset here or in
/// each of Datacenters.
/// </summary>
public sealed record ResolverFailover
{
    /// <summary>Names the service to fail over to.</summary>
    /// <field default="the same service"/>
    public string Service { get; init => field = value ?? ""; } = "";

    /// <summary>Names the subset to fail over to.</summary>
    public string ServiceSubset { get; init => field = value ?? ""; } = "";

    /// <summary>Lists the datacenters to try, in order.</summary>
    /// <field default="the same datacenter"/>
    public ImmutableArray<string> Datacenters { get; init => field = value.IsDefault ? [] : value; } = [];

    /// <summary>
    /// Lists the targets to try, in order. It cannot be combined with <c>Service</c>, <c>ServiceSubset</c> or <c>Datacenters</c>.
    /// </summary>
    public ImmutableArray<FailoverTarget> Targets { get; init => field = value.IsDefault ? [] : value; } = [];

    /// <summary>Targets are always tried in the listed order.</summary>
    /// <field mark="inert"/>
    public FailoverPolicy? Policy { get; init; }
}
