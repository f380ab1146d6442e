using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography.X509Certificates;

namespace Konsul.Mesh.Net;

/// <summary>
/// Creates the policies by which .NET builds a peer's certificate chain. A handshake without one fetches a missing issuer from the URL in
/// the peer's certificate (RFC 5280 section 4.2.2.1), before any verification, so an unverified peer chooses the URL.
/// These policies fetch nothing, so the peer must send its intermediates.
/// They do not check revocation lists, which private CAs rarely publish.
/// </summary>
#if STANDALONE_PACKAGE
internal
#else
public
#endif
static class ChainPolicies
{
    /// <param name="roots">The only certificates to trust; null for the system's.</param>
    [SuppressMessage("ApiDesign", "RS0030", Justification = "The one place that creates a policy.")]
    public static X509ChainPolicy Trusting(X509Certificate2Collection? roots)
    {
        var policy = new X509ChainPolicy
        {
            DisableCertificateDownloads = true,
            RevocationMode = X509RevocationMode.NoCheck,
        };
        if (roots is not null)
        {
            policy.TrustMode = X509ChainTrustMode.CustomRootTrust;
            policy.CustomTrustStore.AddRange(roots);
        }

        return policy;
    }

    /// <summary>For a handshake whose callback alone decides. SslStream still builds a chain first, which is cheap without roots.</summary>
    public static X509ChainPolicy TrustingNothing() => Trusting([]);
}
