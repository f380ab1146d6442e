namespace Konsul.Mesh.Model.Snapshots;

/// <summary>A gateway's connection settings for an app that it speaks to itself. Paths are on the gateway's host.</summary>
public sealed record OutsideRules
{
    /// <summary>A PEM file of CAs that verify the service's certificate; empty for plaintext.</summary>
    public string CaFile { get; init; } = "";

    /// <summary>The same certificates as text.</summary>
    public string CaPem { get; init; } = "";

    /// <summary>Verifies the service's certificate with the system's CAs instead.</summary>
    public bool UsesSystemRoots { get; init; }

    /// <summary>Host names and URIs, separated by spaces. If set, the certificate must have one of them instead of the SNI.</summary>
    public string SubjectAltNames { get; init; } = "";

    /// <summary>The gateway's client certificate; empty for none.</summary>
    public string CertFile { get; init; } = "";

    public string KeyFile { get; init; } = "";

    /// <summary>The name that the certificate must have; empty for the instance's host.</summary>
    public string Sni { get; init; } = "";

    /// <summary>Preserves the caller's Host header.</summary>
    public bool KeepHost { get; init; }

    /// <summary>Refuses loopback and link-local addresses. The gateway sets it for the hosts of a Destination.</summary>
    public bool IsRemoteOnly { get; init; }

    public bool UsesTls() => CaFile.Length > 0 || CaPem.Length > 0 || UsesSystemRoots;
}
