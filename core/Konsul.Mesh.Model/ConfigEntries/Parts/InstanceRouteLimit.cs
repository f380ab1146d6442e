namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>A per-instance rate limit for matching paths.</summary>
public sealed record InstanceRouteLimit
{
    /// <summary>Matches this path exactly. Set exactly one of the three path fields.</summary>
    public string PathExact { get; init => field = value ?? ""; } = "";

    /// <summary>Matches the paths that start with this text.</summary>
    public string PathPrefix { get; init => field = value ?? ""; } = "";

    /// <summary>Matches the paths that this regular expression matches as a whole.</summary>
    public string PathRegex { get; init => field = value ?? ""; } = "";

    /// <summary>Limits the requests that match.</summary>
    /// <field default="the item is skipped"/>
    public int RequestsPerSecond { get; init; }

    /// <summary>Sets how many requests may arrive at once.</summary>
    /// <field default="`RequestsPerSecond`"/>
    public int RequestsMaxBurst { get; init; }
}
