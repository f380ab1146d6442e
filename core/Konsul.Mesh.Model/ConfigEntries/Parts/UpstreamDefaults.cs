using System.Collections.Immutable;

namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>The service's upstream settings: defaults and per-upstream overrides.</summary>
public sealed record UpstreamDefaults
{
    /// <summary>Applies to every service that this one calls.</summary>
    public UpstreamSettings? Defaults { get; init; }

    /// <summary>Applies to single upstreams. A field that is set here replaces the same field of <c>Defaults</c> as a whole.</summary>
    public ImmutableArray<UpstreamSettings> Overrides { get; init => field = value.IsDefault ? [] : value; } = [];
}
