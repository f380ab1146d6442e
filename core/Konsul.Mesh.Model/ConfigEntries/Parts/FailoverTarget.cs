namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>A failover target. Empty fields are inherited from the failing target.</summary>
public sealed record FailoverTarget
{
    /// <summary>Names the service to fail over to. A target needs at least one of its fields.</summary>
    /// <field default="the same service"/>
    public string Service { get; init => field = value ?? ""; } = "";

    /// <summary>Names the subset to fail over to.</summary>
    public string ServiceSubset { get; init => field = value ?? ""; } = "";

    /// <summary>Names the datacenter to fail over to.</summary>
    /// <field default="the same datacenter"/>
    public string Datacenter { get; init => field = value ?? ""; } = "";

    /// <summary>Names the peer that exports the service. It cannot be combined with <c>ServiceSubset</c> or <c>Datacenter</c>.</summary>
    public string Peer { get; init => field = value ?? ""; } = "";
}
