using System.Security.Cryptography.X509Certificates;

namespace Konsul.Mesh.Proxy.Core.Identity;

/// <summary>How a gateway verifies certificates from outside the mesh. It never downloads issuers or revocation lists.</summary>
internal static class ChainPolicies
{
    /// <param name="roots">Null for the system's.</param>
    public static X509ChainPolicy Trusting(X509Certificate2Collection? roots)
    {
        var policy = new X509ChainPolicy { DisableCertificateDownloads = true, RevocationMode = X509RevocationMode.NoCheck };
        if (roots is not null)
        {
            policy.TrustMode = X509ChainTrustMode.CustomRootTrust;
            policy.CustomTrustStore.AddRange(roots);
        }

        return policy;
    }
}
