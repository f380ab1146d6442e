namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>Limits of every service of the gateway.</summary>
public sealed record IngressServiceDefaults
{
    /// <summary>Limits the gateway's TCP connections and upgrades to each service.</summary>
    /// <field default="no limit"/>
    public int MaxConnections { get; init; }

    /// <summary>Limits, for each service, the requests that started while their instance had no open connection.</summary>
    /// <field default="no limit"/>
    public int MaxPendingRequests { get; init; }

    /// <summary>Limits, for each service, the requests whose response is not complete.</summary>
    /// <field default="no limit"/>
    public int MaxConcurrentRequests { get; init; }

    /// <summary>Tunes outlier detection for the instances of each service.</summary>
    public PassiveHealthCheck? PassiveHealthCheck { get; init; }
}
