using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Konsul.Mesh.TestKit;

/// <summary>A CA of an organisation's PKI, built without the product's code. Its key identifier is random, not a hash of the key.</summary>
public sealed record ExternalCa(X509Certificate2 Certificate, AsymmetricAlgorithm Key, ExternalCa? Issuer)
{
    public string Pem => Certificate.ExportCertificatePem() + "\n";

    /// <summary>This certificate and its issuers, the root last.</summary>
    public string ChainPem => Pem + Issuer?.ChainPem;

    public string KeyPem => Key.ExportPkcs8PrivateKeyPem() + "\n";

    public static ExternalCa Root(string name = "Example Root", Options? options = null) => Create(name, options ?? new Options(), null);

    /// <summary>By default with pathlen:0, as is usual for an issuing CA.</summary>
    public ExternalCa Issue(string name, Options? options = null) => Create(name, options ?? new Options { PathLength = 0 }, this);

    public string EncryptedKeyPem(string password) =>
        Key.ExportEncryptedPkcs8PrivateKeyPem(
            password, new PbeParameters(PbeEncryptionAlgorithm.Aes256Cbc, HashAlgorithmName.SHA256, 2048)) + "\n";

    /// <summary>A well-formed X.509-SVID for any SPIFFE id.</summary>
    public X509Certificate2 IssueLeaf(string id)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.DigitalSignature, critical: true));
        request.CertificateExtensions.Add(new X509Extension("2.5.29.17", CertFactory.Names([(6, id)]), critical: true));
        request.CertificateExtensions.Add(X509AuthorityKeyIdentifierExtension.CreateFromCertificate(Certificate, true, false));
        return request.Create(Certificate.SubjectName, Signer(Key), Certificate.NotBefore, Certificate.NotAfter, Serial());
    }

    private static ExternalCa Create(string name, Options options, ExternalCa? issuer)
    {
        var key = options.Key ?? ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest(
            new X500DistinguishedName($"CN={name}, O=Example"), new PublicKey(key), HashAlgorithmName.SHA256);
        var extensions = request.CertificateExtensions;
        extensions.Add(
            new X509BasicConstraintsExtension(options.IsCa, options.PathLength is not null, options.PathLength ?? 0, critical: true));
        extensions.Add(new X509KeyUsageExtension(options.Usage, critical: true));
        extensions.Add(new X509SubjectKeyIdentifierExtension(options.KeyId ?? RandomNumberGenerator.GetBytes(20), critical: false));
        if (issuer is not null)
        {
            extensions.Add(X509AuthorityKeyIdentifierExtension.CreateFromCertificate(issuer.Certificate, true, false));
        }

        if (options.Extension is not null)
        {
            extensions.Add(options.Extension);
        }

        var now = TimeProvider.System.GetUtcNow();
        var certificate = request.Create(
            issuer?.Certificate.SubjectName ?? request.SubjectName,
            Signer(issuer?.Key ?? key),
            now.AddDays(options.FromDay),
            now.AddDays(options.UntilDay),
            Serial());
        return new ExternalCa(certificate, key, issuer);
    }

    private static byte[] Serial() => RandomNumberGenerator.GetBytes(8);

    private static X509SignatureGenerator Signer(AsymmetricAlgorithm key) => key is RSA rsa
        ? X509SignatureGenerator.CreateForRSA(rsa, RSASignaturePadding.Pkcs1)
        : X509SignatureGenerator.CreateForECDsa((ECDsa)key);

    public sealed record Options
    {
        /// <summary>Default: a new P-256 key.</summary>
        public AsymmetricAlgorithm? Key { get; init; }

        public byte[]? KeyId { get; init; }

        public bool IsCa { get; init; } = true;

        public int? PathLength { get; init; }

        public X509KeyUsageFlags Usage { get; init; } = X509KeyUsageFlags.KeyCertSign | X509KeyUsageFlags.CrlSign;

        /// <summary>Start of the validity period, in days from now.</summary>
        public double FromDay { get; init; } = -1;

        /// <summary>End of the validity period, in days from now.</summary>
        public double UntilDay { get; init; } = 365;

        public X509Extension? Extension { get; init; }
    }
}
