using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Konsul.Mesh.Ca;

/// <summary>The fields of a root certificate that the API shows. Hex is lower case with colons, as in Consul's responses.</summary>
public sealed record RootDescription
{
    /// <summary>SHA-1 fingerprint of the certificate: an identifier, not a security measure.</summary>
    public required string Id { get; init; }

    public required string Name { get; init; }

    public required string SerialNumber { get; init; }

    /// <summary>The subject key identifier, which leaves repeat as their authority key identifier.</summary>
    public required string SigningKeyId { get; init; }

    public required DateTimeOffset NotBefore { get; init; }

    public required DateTimeOffset NotAfter { get; init; }

    /// <summary>PEM, ends with a line feed.</summary>
    public required string Pem { get; init; }

    public required KeySpec Key { get; init; }

    /// <exception cref="CryptographicException">Not a certificate.</exception>
    public static RootDescription FromDer(ReadOnlySpan<byte> der)
    {
        using var certificate = X509CertificateLoader.LoadCertificate(der);
        using var ec = certificate.GetECDsaPublicKey();
        using var rsa = certificate.GetRSAPublicKey();
        return new RootDescription
        {
            Id = CertificateText.Hex(Convert.FromHexString(certificate.Thumbprint)),
            Name = certificate.GetNameInfo(X509NameType.SimpleName, forIssuer: false),
            SerialNumber = CertificateText.Hex(certificate.SerialNumberBytes.Span),
            SigningKeyId = CertificateText.KeyId(certificate),
            NotBefore = certificate.NotBefore.ToUniversalTime(),
            NotAfter = certificate.NotAfter.ToUniversalTime(),
            Pem = CertificateText.Pem(der),
            Key = rsa is null ? new KeySpec(KeySpec.Ec, ec?.KeySize ?? 0) : new KeySpec(KeySpec.Rsa, rsa.KeySize),
        };
    }
}
