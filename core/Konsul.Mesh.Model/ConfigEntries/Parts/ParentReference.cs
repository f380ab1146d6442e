namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>The gateway or service that an entry is attached to.</summary>
public sealed record ParentReference
{
    /// <summary>Names the gateway, or the service of a consumer route.</summary>
    /// <field default="required"/>
    public string Service { get; init => field = value ?? ""; } = "";

    /// <summary>Names the datacenter whose proxies apply the entry. Other datacenters only replicate it.</summary>
    /// <field default="required"/>
    public string Datacenter { get; init => field = value ?? ""; } = "";

    /// <summary>Names the Kubernetes cluster of those proxies. It is empty for proxies outside a named cluster.</summary>
    public string Cluster { get; init => field = value ?? ""; } = "";
}
