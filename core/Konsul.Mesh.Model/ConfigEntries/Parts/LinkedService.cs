using System.Text.Json.Serialization;

namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>An external service and the gateway's settings for connecting to it.</summary>
public sealed record LinkedService
{
    /// <summary>Names the service. <c>*</c> links every other service of a namespace that has no sidecar.</summary>
    /// <field default="required"/>
    public string Name { get; init => field = value ?? ""; } = "";

    /// <summary>
    /// Names a PEM file on the gateway's host with the CAs that verify the service. Setting it turns TLS on. The system's CAs are not used.
    /// </summary>
    /// <field default="plaintext"/>
    [JsonPropertyName("CAFile")]
    public string CaFile { get; init => field = value ?? ""; } = "";

    /// <summary>Names a PEM file with the client certificate to present. It requires <c>CAFile</c> and <c>KeyFile</c>.</summary>
    public string CertFile { get; init => field = value ?? ""; } = "";

    /// <summary>Names the file with the client certificate's key.</summary>
    public string KeyFile { get; init => field = value ?? ""; } = "";

    /// <summary>
    /// Gives the server name to send, which the service's certificate must have among its SANs. It requires <c>CAFile</c>.
    /// </summary>
    /// <field default="the registered host"/>
    [JsonPropertyName("SNI")]
    public string Sni { get; init => field = value ?? ""; } = "";

    /// <summary>Keeps the caller's <c>Host</c> header. Otherwise it becomes the instance's registered host name, if it has one.</summary>
    public bool DisableAutoHostRewrite { get; init; }
}
