using System.Text.Json.Serialization;

namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>The certificate for one service's hosts.</summary>
public sealed record IngressServiceTls
{
    /// <summary>Use <c>CertFile</c> and <c>KeyFile</c>.</summary>
    /// <field mark="rejected"/>
    [JsonPropertyName("SDS")]
    public GatewaySds? Sds { get; init; }

    /// <summary>Names a PEM file on the gateway's host that holds the certificate.</summary>
    /// <field mark="extension" default="the listener's"/>
    public string CertFile { get; init => field = value ?? ""; } = "";

    /// <summary>Names the file with the certificate's key. Set it together with <c>CertFile</c>.</summary>
    /// <field mark="extension"/>
    public string KeyFile { get; init => field = value ?? ""; } = "";
}
