namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>Circuit breaker limits for one upstream. Null uses the default; 0 allows none.</summary>
public sealed record ConnectionLimits
{
    /// <summary>Limits TCP connections and upgrades, but not the shared connections that carry HTTP requests. Zero allows none.</summary>
    /// <field default="no limit"/>
    public int? MaxConnections { get; init; }

    /// <summary>
    /// Limits the requests that started while their instance had no open connection. Further requests get 503. Zero allows none.
    /// </summary>
    /// <field default="no limit"/>
    public int? MaxPendingRequests { get; init; }

    /// <summary>Limits the requests whose response is not complete. Further requests get 503. Zero allows none.</summary>
    /// <field default="no limit"/>
    public int? MaxConcurrentRequests { get; init; }

    /// <summary>Adjusts a limit on concurrent requests to the upstream's latency.</summary>
    /// <field mark="extension"/>
    public bool AdaptiveConcurrency { get; init; }
}
