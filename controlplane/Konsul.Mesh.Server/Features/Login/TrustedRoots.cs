using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Server.Features.Login;

/// <summary>The CA certificates that an auth method names for its provider.</summary>
internal static class TrustedRoots
{
    /// <returns>Null for empty text, which stands for the system's roots.</returns>
    /// <exception cref="FormatException">The text holds no certificate.</exception>
    public static X509ChainPolicy? Parse(string pem, string field = "the CA certificate")
    {
        if (pem.Length == 0)
            return null;
        var policy = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        try
        {
            policy.CustomTrustStore.ImportPem(pem);
        }
        catch (CryptographicException e)
        {
            throw new FormatException($"{field} is not a valid certificate: {e.Message}", e);
        }

        return policy.CustomTrustStore.Count > 0 ? policy : throw new FormatException($"{field} must be a certificate in PEM format");
    }
}
