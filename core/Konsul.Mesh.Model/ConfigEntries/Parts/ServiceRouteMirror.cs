namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>Where copies of requests go.</summary>
public sealed record ServiceRouteMirror
{
    /// <summary>Names the service that gets the copies. If it has a splitter, the largest split gets them all.</summary>
    /// <field default="required"/>
    public string Service { get; init => field = value ?? ""; } = "";

    /// <summary>Names a subset of that service.</summary>
    public string ServiceSubset { get; init => field = value ?? ""; } = "";

    /// <summary>Sets the share of requests that is copied. Zero copies none.</summary>
    /// <field default="`100`"/>
    public double? Percent { get; init; }

    /// <summary>Limits the copies that each proxy has in progress, and may be up to 10,000. Further requests are not copied.</summary>
    /// <field default="`100`"/>
    public int MaxRequests { get; init; }

    /// <summary>Skips the requests whose body is larger. It may be up to 16 MiB.</summary>
    /// <field default="`65536`"/>
    public int MaxBodyBytes { get; init; }

    /// <summary>Limits the time of a copy.</summary>
    /// <field default="`15s`"/>
    public TimeSpan Timeout { get; init; }
}
