using System.Security.Cryptography;
using Konsul.Mesh.Model.Identity;
using Org.BouncyCastle.Asn1;
using Org.BouncyCastle.Asn1.X509;
using Org.BouncyCastle.Math;
using Org.BouncyCastle.X509;
using Org.BouncyCastle.X509.Extension;

namespace Konsul.Mesh.Ca;

/// <summary>The fields and extensions of the certificates that the CA issues (RFC 5280, SPIFFE X.509-SVID).</summary>
internal static class CertificateProfiles
{
    private const int SerialNumberSize = 16;
    private static readonly X509Name EmptyName = X509Name.GetInstance(new DerSequence());

    /// <summary>A CA certificate: self-signed if subject and issuer are the same, otherwise cross-signed.</summary>
    public static X509V3CertificateGenerator Authority(CaSubject subject, CaSubject issuer, TrustDomain domain, int? pathLength = null)
    {
        var certificate = Create(subject.Name, subject.PublicKey, issuer);
        var constraints = pathLength is { } length ? new BasicConstraints(length) : new BasicConstraints(cA: true);
        certificate.AddExtension(X509Extensions.BasicConstraints, critical: true, constraints);
        certificate.AddExtension(X509Extensions.KeyUsage, critical: true, new KeyUsage(KeyUsage.KeyCertSign | KeyUsage.CrlSign));
        certificate.AddExtension(X509Extensions.SubjectAlternativeName, critical: false, new GeneralNames(Uri($"spiffe://{domain}")));
        return WithKeyIds(certificate, subject.KeyId, issuer);
    }

    /// <summary>
    /// A leaf. Its subject is empty, because a common name would be a second, unchecked identity; the SAN extension is therefore critical
    /// (RFC 5280 section 4.2.1.6).
    /// </summary>
    /// <param name="embeddedIssuer">See <see cref="EmbeddedIssuer"/>; empty for none.</param>
    public static X509V3CertificateGenerator Leaf(
        SubjectPublicKeyInfo key, CaSubject issuer, SpiffeId id, LeafPolicy policy, ReadOnlySpan<byte> embeddedIssuer)
    {
        GeneralName[] names =
        [
            Uri(id.ToString()),
            .. policy.DnsNames.Select(name => new GeneralName(GeneralName.DnsName, new DerIA5String(name, validate: true))),
            .. policy.Addresses.Select(address => new GeneralName(GeneralName.IPAddress, new DerOctetString(address.GetAddressBytes()))),
        ];
        var purposes = new ExtendedKeyUsage(KeyPurposeID.id_kp_serverAuth, KeyPurposeID.id_kp_clientAuth);
        var certificate = Create(EmptyName, key, issuer);
        certificate.AddExtension(X509Extensions.BasicConstraints, critical: true, new BasicConstraints(cA: false));
        certificate.AddExtension(X509Extensions.KeyUsage, critical: true, new KeyUsage(KeyUsage.DigitalSignature));
        certificate.AddExtension(X509Extensions.ExtendedKeyUsage, critical: false, purposes);
        certificate.AddExtension(X509Extensions.SubjectAlternativeName, critical: true, new GeneralNames(names));

        if (!embeddedIssuer.IsEmpty)
        {
            var access = new AuthorityInformationAccess(AccessDescription.IdADCAIssuers, Uri(EmbeddedIssuer.UrlOf(embeddedIssuer)));
            certificate.AddExtension(X509Extensions.AuthorityInfoAccess, critical: false, access);
        }

        return WithKeyIds(certificate, KeyIdOf(key), issuer);
    }

    public static X509Certificate Sign(
        this X509V3CertificateGenerator certificate, SigningKey key, DateTimeOffset notBefore, DateTimeOffset notAfter)
    {
        certificate.SetNotBefore(notBefore.UtcDateTime);
        certificate.SetNotAfter(notAfter.UtcDateTime);
        return certificate.Generate(key);
    }

    /// <summary>Method 1 of RFC 5280 section 4.2.1.2.</summary>
    public static byte[] KeyIdOf(SubjectPublicKeyInfo key) => X509ExtensionUtilities.CreateSubjectKeyIdentifier(key).GetKeyIdentifier();

    private static X509V3CertificateGenerator Create(X509Name subject, SubjectPublicKeyInfo key, CaSubject issuer)
    {
        var certificate = new X509V3CertificateGenerator();
        certificate.SetSerialNumber(new BigInteger(sign: 1, RandomNumberGenerator.GetBytes(SerialNumberSize)));
        certificate.SetIssuerDN(issuer.Name);
        certificate.SetSubjectDN(subject);
        certificate.SetSubjectPublicKeyInfo(key);
        return certificate;
    }

    private static X509V3CertificateGenerator WithKeyIds(X509V3CertificateGenerator certificate, byte[] keyId, CaSubject issuer)
    {
        certificate.AddExtension(X509Extensions.SubjectKeyIdentifier, critical: false, new SubjectKeyIdentifier(keyId));
        certificate.AddExtension(X509Extensions.AuthorityKeyIdentifier, critical: false, new AuthorityKeyIdentifier(issuer.KeyId));
        return certificate;
    }

    private static GeneralName Uri(string uri) => new(GeneralName.UniformResourceIdentifier, uri);
}
