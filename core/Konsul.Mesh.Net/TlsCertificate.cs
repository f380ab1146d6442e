using System.Diagnostics.CodeAnalysis;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Konsul.Mesh.Net;

/// <summary>Prepares a certificate and its private key for TLS handshakes.</summary>
public static class TlsCertificate
{
    /// <summary>Builds the chain once, without downloads.</summary>
    /// <param name="leaf">Has its private key. It must stay undisposed while the context is in use.</param>
    [SuppressMessage("ApiDesign", "RS0030", Justification = "The one place that creates a context.")]
    public static SslStreamCertificateContext CreateContext(
        X509Certificate2 leaf, X509Certificate2Collection? intermediates = null, SslCertificateTrust? trust = null) =>
        SslStreamCertificateContext.Create(Platform.IsUnix ? leaf : CopyWithStoredKey(leaf), intermediates, offline: true, trust);

    /// <summary>
    /// Windows runs handshakes in another process, which cannot use a key that exists only in our memory (dotnet/runtime#23749). Loading
    /// PKCS #12 puts the key into the user's key store, and the runtime removes it from there when the copy is finalized.
    /// </summary>
    private static X509Certificate2 CopyWithStoredKey(X509Certificate2 leaf)
    {
        var pkcs12 = leaf.Export(X509ContentType.Pkcs12);
        try
        {
            return X509CertificateLoader.LoadPkcs12(pkcs12, password: null);
        }
        finally
        {
            CryptographicOperations.ZeroMemory(pkcs12);
        }
    }
}
