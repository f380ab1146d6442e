using System.Collections.Immutable;

namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>One match of an <see cref="AttachedRoute"/>.</summary>
public sealed record AttachedRule
{
    /// <summary>Among all rules for a host, the greatest that matches wins.</summary>
    public long Precedence { get; init; }

    /// <summary>Its destination names no service.</summary>
    public ServiceRoute? Route { get; init; }

    /// <summary>Empty exactly for a redirect or direct response.</summary>
    public ImmutableArray<ServiceSplit> Splits { get; init => field = value.IsDefault ? [] : value; } = [];
}
