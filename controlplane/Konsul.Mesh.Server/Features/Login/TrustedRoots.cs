using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Server.Features.Login;

/// <summary>The CA certificates that an auth method names for its provider.</summary>
internal static class TrustedRoots
{
    /// <summary>The options of a TLS client that verifies the provider.</summary>
    /// <exception cref="FormatException">The text holds no certificate.</exception>
    public static SslClientAuthenticationOptions ClientOptions(string pem) =>
        new SslClientAuthenticationOptions().Trusting(Parse(pem));

    /// <returns>Null for empty text, which stands for the system's roots.</returns>
    /// <exception cref="FormatException">The text holds no certificate.</exception>
    public static X509Certificate2Collection? Parse(string pem, string field = "the CA certificate")
    {
        if (pem.Length == 0)
            return null;
        var roots = new X509Certificate2Collection();
        try
        {
            roots.ImportPem(pem);
        }
        catch (CryptographicException e)
        {
            throw new FormatException($"{field} is not a valid certificate: {e.Message}", e);
        }

        return roots.Count > 0 ? roots : throw new FormatException($"{field} must be a certificate in PEM format");
    }
}
