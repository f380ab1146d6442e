namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>HTTP between the proxies.</summary>
public sealed record MeshHttp
{
    /// <summary>Sidecars always replace <c>X-Forwarded-Client-Cert</c> with the verified caller.</summary>
    /// <field mark="rejected"/>
    public bool SanitizeXForwardedClientCert { get; init; }

    /// <summary>Applies to the requests that sidecars and gateways receive.</summary>
    public MeshHttpIncoming? Incoming { get; init; }
}
