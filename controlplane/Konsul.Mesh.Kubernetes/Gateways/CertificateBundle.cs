using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Text;
using k8s.Models;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Kubernetes.Gateways;

/// <summary>The chain and key of a TLS Secret as one PEM file, so that a gateway never reads half of a rotation.</summary>
/// <param name="Pem">Null if the Secret is invalid.</param>
internal sealed record CertificateBundle(byte[]? Pem, string Error = "")
{
    /// <summary>The 64 listeners that a Gateway may have then fit in one Secret.</summary>
    private const int MaxBytes = 16_000;

    private static readonly ConditionalWeakTable<V1Secret, CertificateBundle> Known = [];

    public static CertificateBundle Of(V1Secret secret) => Known.GetValue(secret, Read);

    private static CertificateBundle Read(V1Secret secret)
    {
        if (secret.Data is not { } data || !data.TryGetValue("tls.crt", out var chain) || !data.TryGetValue("tls.key", out var key))
            return new(null, "must have the keys tls.crt and tls.key");
        if (chain.Length + key.Length > MaxBytes)
            return new(null, $"has a chain and key of more than {MaxBytes} bytes");
        try
        {
            var pem = $"{UnicodeText.DecodeLossy(chain)}\n{UnicodeText.DecodeLossy(key)}\n";
            using var certificate = PemText.ReadCertificate(pem, pem);
            return new(Encoding.UTF8.GetBytes(pem));
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            return new(null, $"has no certificate with a matching, unencrypted key: {e.Message}");
        }
    }
}
