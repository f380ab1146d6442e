namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>TLS between the proxies.</summary>
public sealed record MeshTls
{
    /// <summary>In Consul it applies to the connections that a proxy accepts.</summary>
    /// <field mark="inert"/>
    public MeshTlsDirection? Incoming { get; init; }

    /// <summary>In Consul it applies to the connections that a proxy opens.</summary>
    /// <field mark="inert"/>
    public MeshTlsDirection? Outgoing { get; init; }
}
