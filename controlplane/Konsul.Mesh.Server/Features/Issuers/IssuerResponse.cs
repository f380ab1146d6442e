namespace Konsul.Mesh.Server.Features.Issuers;

/// <summary>An intermediate CA as its issuer delivered it. It is no record, so that nothing prints the key.</summary>
internal sealed class IssuerResponse
{
    /// <summary>Names <see cref="CertificatesPem"/> in errors.</summary>
    public required string Origin { get; init; }

    public required string CertificatesPem { get; init; }

    public required string KeyPem { get; init; }

    public string Password { get; init; } = "";
}
