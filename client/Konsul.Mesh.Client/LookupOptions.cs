namespace Konsul.Mesh.Client;

/// <summary>Where to look for a service. Set at most one property; the default is the client's datacenter.</summary>
public sealed class LookupOptions
{
    /// <summary>Look only in this datacenter.</summary>
    public string? Datacenter { get; init; }

    /// <summary>Return the instances of every reachable datacenter, local first and then by round-trip time.</summary>
    public bool AllDatacenters { get; init; }

    /// <summary>Return the local instances or, if none is healthy, those of the nearest datacenter that has any.</summary>
    public bool PreferLocal { get; init; }
}
