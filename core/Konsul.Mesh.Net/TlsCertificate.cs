using System.Diagnostics.CodeAnalysis;
using System.Net.Security;
using System.Runtime.CompilerServices;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Konsul.Mesh.Net;

/// <summary>Prepares a certificate and its private key for TLS handshakes.</summary>
public static class TlsCertificate
{
    /// <summary>The results of <see cref="CopyWithStoredKey"/>.</summary>
    private static readonly ConditionalWeakTable<X509Certificate2, object?> WithStoredKey = [];

    /// <summary>Builds the chain once, without downloads.</summary>
    /// <param name="leaf">Has its private key. It must stay undisposed while the context is in use.</param>
    [SuppressMessage("ApiDesign", "RS0030", Justification = "The one place that creates a context.")]
    public static SslStreamCertificateContext CreateContext(
        X509Certificate2 leaf, X509Certificate2Collection? intermediates = null, SslCertificateTrust? trust = null) =>
        SslStreamCertificateContext.Create(Platform.IsUnix ? leaf : CopyWithStoredKey(leaf), intermediates, offline: true, trust);

    /// <summary>Makes a client present the certificate of the moment, whichever CAs the server names. It sends no chain.</summary>
    /// <param name="current">The target certificate of a context from <see cref="CreateContext"/>; null to present none.</param>
    [SuppressMessage("ApiDesign", "RS0030", Justification = "The one place that gives a handshake a bare certificate.")]
    public static void Presenting(this SslClientAuthenticationOptions options, Func<X509Certificate2?> current)
    {
        ArgumentNullException.ThrowIfNull(options);
        options.LocalCertificateSelectionCallback = (_, _, _, _, _) => RequireUsable(current())!;
    }

    /// <summary>Makes the emulation of Windows fail as Schannel does. OpenSSL would take the key.</summary>
    private static X509Certificate2? RequireUsable(X509Certificate2? leaf) =>
        Platform.IsUnix || leaf is null || WithStoredKey.TryGetValue(leaf, out _)
            ? leaf
            : throw new AuthenticationException("Windows cannot use a private key that is only in memory.");

    /// <summary>
    /// Windows runs handshakes in another process, which cannot use a key that exists only in our memory (dotnet/runtime#23749). Loading
    /// PKCS #12 puts the key into the user's key store, and the runtime removes it from there when the copy is finalized.
    /// </summary>
    private static X509Certificate2 CopyWithStoredKey(X509Certificate2 leaf)
    {
        var pkcs12 = leaf.Export(X509ContentType.Pkcs12);
        try
        {
            var copy = X509CertificateLoader.LoadPkcs12(pkcs12, password: null);
            WithStoredKey.Add(copy, null);
            return copy;
        }
        finally
        {
            CryptographicOperations.ZeroMemory(pkcs12);
        }
    }
}
