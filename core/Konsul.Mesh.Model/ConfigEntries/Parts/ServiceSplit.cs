namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>One share of a splitter.</summary>
public sealed record ServiceSplit
{
    /// <summary>Sets the share of requests in percent, in steps of 0.01.</summary>
    /// <field default="`0`"/>
    public double Weight { get; init; }

    /// <summary>Names the service that gets this share.</summary>
    /// <field default="the splitter's own"/>
    public string Service { get; init => field = value ?? ""; } = "";

    /// <summary>Names a subset of that service.</summary>
    /// <field default="its splitter or default subset"/>
    public string ServiceSubset { get; init => field = value ?? ""; } = "";

    /// <summary>Edits the headers of the request. Where the route names the same header, the split wins.</summary>
    public HeaderModifiers? RequestHeaders { get; init; }

    /// <summary>Edits the headers of the response. Where the route names the same header, the split wins.</summary>
    public HeaderModifiers? ResponseHeaders { get; init; }
}
