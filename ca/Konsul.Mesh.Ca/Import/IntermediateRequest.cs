using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Konsul.Mesh.Ca.Import;

/// <summary>A new key for an intermediate CA, and the CSR with which an external CA can certify it.</summary>
public sealed class IntermediateRequest
{
    private const int RandomBytesInName = 8;

    private IntermediateRequest(string commonName, string csrPem, string keyPem)
    {
        CommonName = commonName;
        CsrPem = csrPem;
        KeyPem = keyPem;
    }

    /// <summary>Differs for each request, because some TLS libraries look up an issuer by its name alone.</summary>
    public string CommonName { get; }

    public string CsrPem { get; }

    /// <summary>The unencrypted private key, for <see cref="CaImport.Read"/>.</summary>
    public string KeyPem { get; }

    public static IntermediateRequest Create(KeySpec spec)
    {
        var commonName = $"Konsul Mesh Issuing CA {RandomNumberGenerator.GetHexString(2 * RandomBytesInName, lowercase: true)}";
        var subject = $"CN={commonName}";
        using var key = SigningKey.GenerateKey(spec);
        var request = key is RSA rsa
            ? new CertificateRequest(subject, rsa, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1)
            : new CertificateRequest(subject, (ECDsa)key, HashAlgorithmName.SHA256);
        return new IntermediateRequest(commonName, request.CreateSigningRequestPem(), key.ExportPkcs8PrivateKeyPem());
    }
}
