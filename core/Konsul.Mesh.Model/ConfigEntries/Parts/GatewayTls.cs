using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>TLS towards the clients.</summary>
public sealed record GatewayTls
{
    /// <summary>Turns TLS on. If the entry sets it, a listener cannot turn it off.</summary>
    public bool Enabled { get; init; }

    /// <summary>Use <c>CertFile</c> and <c>KeyFile</c>.</summary>
    /// <field mark="rejected"/>
    [JsonPropertyName("SDS")]
    public GatewaySds? Sds { get; init; }

    /// <summary>Sets the lowest version of TLS. A value below <c>TLSv1_2</c> means <c>TLSv1_2</c>.</summary>
    /// <field default="`TLSv1_2`" values="TLS_AUTO TLSv1_0 TLSv1_1 TLSv1_2 TLSv1_3"/>
    [JsonPropertyName("TLSMinVersion")]
    public string TlsMinVersion { get; init => field = value ?? ""; } = "";

    /// <summary>Sets the highest version of TLS.</summary>
    /// <field default="`TLSv1_3`" values="TLS_AUTO TLSv1_2 TLSv1_3"/>
    [JsonPropertyName("TLSMaxVersion")]
    public string TlsMaxVersion { get; init => field = value ?? ""; } = "";

    /// <summary>Restricts the cipher suites of TLS 1.2. It cannot be combined with a <c>TLSMinVersion</c> of <c>TLSv1_3</c>.</summary>
    public ImmutableArray<string> CipherSuites { get; init => field = value.IsDefault ? [] : value; } = [];

    /// <summary>Names a PEM file on the gateway's host that holds the certificate.</summary>
    /// <field mark="extension" default="the gateway's `--cert-file`, else from the mesh CA"/>
    public string CertFile { get; init => field = value ?? ""; } = "";

    /// <summary>Names the file with the certificate's key. Set it together with <c>CertFile</c>.</summary>
    /// <field mark="extension"/>
    public string KeyFile { get; init => field = value ?? ""; } = "";

    /// <summary>Names a PEM file on the gateway with root certificates. Clients must present a certificate that chains to one.</summary>
    /// <field mark="extension"/>
    [JsonPropertyName("ClientCAFile")]
    public string ClientCaFile { get; init => field = value ?? ""; } = "";

    /// <summary>Also admits the clients without a valid certificate. The app can tell them by the missing <c>Client-Cert</c>.</summary>
    /// <field mark="extension"/>
    public bool AllowUnverifiedClients { get; init; }
}
