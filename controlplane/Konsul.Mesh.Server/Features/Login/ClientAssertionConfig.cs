using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Server.Features.Login;

/// <summary>An <c>OIDCClientAssertion</c>: the servers authenticate to the provider with a JWT that they sign (RFC 7523).</summary>
internal sealed class ClientAssertionConfig
{
    public const string Algorithm = "RS256";

    private const int MinKeyBits = 2048;

    /// <summary>Empty for the provider's issuer.</summary>
    public ImmutableArray<string> Audience { get; init; } = [];

    /// <summary>The key and any certificates. Plain text in a request, and base64 of the ciphertext once stored.</summary>
    public string PemKey => PrivateKey.PemKey;

    public KeyBlock PrivateKey { get; init; } = new();

    public string KeyAlgorithm { get; init; } = "";

    /// <exception cref="FormatException">The text is not a private key that can sign assertions.</exception>
    public static RSA ReadKey(string pem)
    {
        var key = RSA.Create();
        try
        {
            key.ImportFromPem(pem);

            // This throws for a public key.
            CryptographicOperations.ZeroMemory(key.ExportRSAPrivateKey());
            return key.KeySize >= MinKeyBits ? key : throw new CryptographicException();
        }
        catch (Exception e) when (e is ArgumentException or CryptographicException)
        {
            key.Dispose();
            throw new FormatException(
                $"OIDCClientAssertion.PrivateKey.PemKey must be an unencrypted RSA private key of at least {MinKeyBits} bits, as PEM");
        }
    }

    /// <summary>Checks the text of a request.</summary>
    /// <exception cref="FormatException">It has no usable key, or only certificates of other keys.</exception>
    public static void RequireKey(string pem)
    {
        using var key = ReadKey(pem);
        using var certificate = FindCertificate(pem, key);
        if (pem.Contains("BEGIN CERTIFICATE-", StringComparison.Ordinal) && certificate is null)
            throw new FormatException("OIDCClientAssertion.PrivateKey.PemKey has certificates, but none of them is for its key");
    }

    /// <returns>The key's certificate, with that key; null if the text has none that can be read.</returns>
    public static X509Certificate2? FindCertificate(string pem, RSA key)
    {
        var publicKey = key.ExportRSAPublicKey();
        X509Certificate2Collection certificates = [];
        try
        {
            certificates.ImportPem(pem);
            return certificates.FirstOrDefault(certificate => certificate.GetPublicKey().SequenceEqual(publicKey))?.CopyWithPrivateKey(key);
        }
        catch (CryptographicException)
        {
            return null;
        }
        finally
        {
            foreach (var certificate in certificates)
                certificate.Dispose();
        }
    }

    /// <exception cref="FormatException">A setting is missing or not supported.</exception>
    public void Validate()
    {
        if (PemKey.Length == 0)
            throw new FormatException("OIDCClientAssertion.PrivateKey.PemKey is required");
        if (KeyAlgorithm is not ("" or Algorithm))
            throw new FormatException($"OIDCClientAssertion.KeyAlgorithm must be {Algorithm}");
    }

    internal sealed class KeyBlock
    {
        public string PemKey { get; init; } = "";
    }
}
