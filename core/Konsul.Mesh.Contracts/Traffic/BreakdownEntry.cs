namespace Konsul.Mesh.Contracts.Traffic;

/// <summary>The calls with one route, status or instance, as one end reported them.</summary>
public sealed record BreakdownEntry
{
    /// <summary>
    /// This is the name to display. It adds the caller to `Name`, and the node if that is needed to tell instances apart.
    /// </summary>
    public string Key { get; set; } = "";

    /// <summary>
    /// This is the route, the status or the ID of the instance. A name in parentheses, such as `(other)`, collects the calls that have
    /// none.
    /// </summary>
    public string Name { get; set; } = "";

    /// <summary>This is the node of an instance, and otherwise empty.</summary>
    public string Node { get; set; } = "";

    /// <summary>This service's proxies reported the row. It is empty for the destination's own figures.</summary>
    public string Caller { get; set; } = "";

    /// <summary>This counts the responses with status 4xx or its gRPC equivalent, without denials.</summary>
    public long ClientErrors { get; set; }

    /// <summary>These are the figures of the calls.</summary>
    public CallStats Stats { get; set; } = new();
}
