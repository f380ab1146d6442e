namespace Konsul.Mesh.Contracts.Rollouts;

/// <summary>One finding about a group of calls, or a proxy's rejection of the change.</summary>
public sealed record RolloutEvidence
{
    /// <summary>The <see cref="Metric"/> of a proxy's rejection.</summary>
    public const string NackMetric = "nack";

    /// <summary>The calling service. It is `*` for all callers, and empty for those outside the mesh.</summary>
    public string Source { get; set; } = "";

    /// <summary>The called service. It is `*` for all that the change affects.</summary>
    public string Destination { get; set; } = "";

    /// <summary>The datacenter in which the calls were reported.</summary>
    public string Datacenter { get; set; } = "";

    /// <summary>The destination's subset that received the calls. It is empty for all subsets.</summary>
    public string Subset { get; set; } = "";

    /// <summary>The route of the calls, such as `POST /orders`. It is empty for all routes, and if it is hidden.</summary>
    public string Route { get; set; } = "";

    /// <summary>
    /// Whether the finding is about one route that the token may not see. Routes need `service:write` or `intention:write` on every service
    /// that the calls can reach.
    /// </summary>
    public bool RouteHidden { get; set; }

    /// <summary>
    /// What was compared, such as `errors`, `denials` or `latency`. It is `nack` if one of the source's proxies rejected the change.
    /// </summary>
    public string Metric { get; set; } = "";

    /// <summary>Whether the finding is a regression.</summary>
    public bool Regressed { get; set; }

    /// <summary>
    /// What happened to the calls, such as `4% (10 of 250) failed, against 0% (0 of 1000) before`. For `nack` it is the proxy's error,
    /// which is empty unless the token may read the source.
    /// </summary>
    public string Figures { get; set; } = "";

    /// <summary>The whole finding as a sentence for people.</summary>
    public string Message { get; set; } = "";
}
