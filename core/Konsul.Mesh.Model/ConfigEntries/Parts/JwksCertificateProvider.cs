namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>A named source of certificates.</summary>
public sealed record JwksCertificateProvider
{
    /// <summary>In Consul it names a certificate provider of Envoy.</summary>
    /// <field mark="rejected"/>
    public string InstanceName { get; init => field = value ?? ""; } = "";

    /// <summary>In Consul it names a certificate of that provider.</summary>
    /// <field mark="rejected"/>
    public string CertificateName { get; init => field = value ?? ""; } = "";
}
