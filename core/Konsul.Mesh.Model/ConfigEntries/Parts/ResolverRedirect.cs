namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>The redirect target. Empty fields keep the service's own values.</summary>
public sealed record ResolverRedirect
{
    /// <summary>Names the service that gets the calls.</summary>
    /// <field default="the same service"/>
    public string Service { get; init => field = value ?? ""; } = "";

    /// <summary>Names a subset of that service. It requires <c>Service</c>.</summary>
    /// <field default="its default subset"/>
    public string ServiceSubset { get; init => field = value ?? ""; } = "";

    /// <summary>Names the datacenter that gets the calls.</summary>
    /// <field default="the same datacenter"/>
    public string Datacenter { get; init => field = value ?? ""; } = "";

    /// <summary>Names the peer that exports the service. It cannot be combined with <c>ServiceSubset</c> or <c>Datacenter</c>.</summary>
    public string Peer { get; init => field = value ?? ""; } = "";
}
