using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Kubernetes.Webhooks;

/// <summary>A self-signed serving certificate, which is thus its own CA, and its key, both in PEM.</summary>
internal sealed record WebhookCertificate(string Pem, string KeyPem, DateTimeOffset Issued, DateTimeOffset Expires)
{
    public static readonly TimeSpan Lifetime = TimeSpan.FromDays(90);

    /// <summary>Allows for an API server whose clock is behind.</summary>
    private static readonly TimeSpan Backdate = TimeSpan.FromHours(1);

    public DateTimeOffset NotBefore => Issued - Backdate;

    public static WebhookCertificate Create(string host, DateTimeOffset now)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);

        // Unique, so that a verifier never takes one certificate of a bundle for the issuer of another.
        var request = new CertificateRequest(
            $"CN=konsul-webhook-{RandomNumberGenerator.GetHexString(16, lowercase: true)}", key, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddDnsName(host);
        request.CertificateExtensions.Add(names.Build());
        request.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForCertificateAuthority(pathLengthConstraint: 0));
        request.CertificateExtensions.Add(
            new X509KeyUsageExtension(X509KeyUsageFlags.DigitalSignature | X509KeyUsageFlags.KeyCertSign, true));
        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension([new Oid("1.3.6.1.5.5.7.3.1")], false));
        using var certificate = request.CreateSelfSigned(now - Backdate, now + Lifetime);
        return Of(certificate, key.ExportPkcs8PrivateKeyPem() + "\n");
    }

    /// <summary>Null unless the key belongs to the certificate, and the certificate is for the host.</summary>
    public static WebhookCertificate? Parse(string pem, string keyPem, string host)
    {
        try
        {
            using var certificate = PemText.ReadCertificate(pem, keyPem);
            return certificate.MatchesHostname(host) ? Of(certificate, keyPem) : null;
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            return null;
        }
    }

    /// <summary>Keeps the key out of logs.</summary>
    public override string ToString() => Pem;

    private static WebhookCertificate Of(X509Certificate2 certificate, string keyPem) => new(
        certificate.ExportCertificatePem() + "\n",
        keyPem,
        certificate.NotBefore.ToUniversalTime() + Backdate,
        certificate.NotAfter.ToUniversalTime());
}
