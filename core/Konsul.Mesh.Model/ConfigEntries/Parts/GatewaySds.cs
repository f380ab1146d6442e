namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>A certificate from a secret discovery service of the operator's.</summary>
public sealed record GatewaySds
{
    /// <summary>In Consul it names the server that provides certificates.</summary>
    /// <field mark="rejected"/>
    public string ClusterName { get; init => field = value ?? ""; } = "";

    /// <summary>In Consul it names the certificate on that server.</summary>
    /// <field mark="rejected"/>
    public string CertResource { get; init => field = value ?? ""; } = "";
}
