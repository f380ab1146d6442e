using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Konsul.Mesh.Proxy.Core.Identity;

namespace Konsul.Mesh.Proxy.Core.Listeners.Ingress;

/// <summary>The certificates that an ingress listener asks its clients for.</summary>
/// <param name="Roots">The file may not exist yet.</param>
internal sealed record ClientValidation(string CaFile, FileSecret<X509Certificate2Collection> Roots, bool AllowsUnverified)
{
    /// <summary>Makes a handshake ask for a certificate and verify it.</summary>
    /// <param name="verified">Called if the certificate is valid.</param>
    /// <exception cref="AuthenticationException">The roots are not loaded.</exception>
    public void Configure(SslServerAuthenticationOptions options, Action<VerifiedClient> verified)
    {
        if (!Roots.IsLoaded)
        {
            throw new AuthenticationException($"{CaFile} is not loaded.");
        }

        options.ClientCertificateRequired = true;
        options.CertificateChainPolicy = ChainPolicies.Trusting(Roots.Current);

        // A resumed session has lost the client's intermediates, and may come from a listener with other roots.
        options.AllowTlsResume = false;
        options.RemoteCertificateValidationCallback = (_, certificate, _, errors) =>
        {
            if (certificate is null || errors != SslPolicyErrors.None)
            {
                return AllowsUnverified;
            }

            verified(new VerifiedClient(CaFile, $":{Convert.ToBase64String(certificate.GetRawCertData())}:"));
            return true;
        };
    }

    /// <summary>A connection may be older than this setting, or its server name may have selected another listener.</summary>
    public bool HasVerified(VerifiedClient? client) => client?.CaFile == CaFile;
}
