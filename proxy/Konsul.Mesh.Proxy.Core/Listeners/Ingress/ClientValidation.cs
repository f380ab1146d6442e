using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy.Core.Identity;

namespace Konsul.Mesh.Proxy.Core.Listeners.Ingress;

/// <summary>The certificates that an ingress listener asks its clients for.</summary>
/// <param name="Roots">The file may not exist yet.</param>
internal sealed record ClientValidation(string CaFile, FileSecret<X509Certificate2Collection> Roots, bool AllowsUnverified)
{
    /// <summary>Makes a handshake ask for a certificate and verify it.</summary>
    /// <param name="verified">Called if the certificate is valid.</param>
    /// <param name="refused">Called with the reason if the client is not admitted.</param>
    /// <exception cref="AuthenticationException">The roots are not loaded.</exception>
    public void Configure(SslServerAuthenticationOptions options, Action<VerifiedClient> verified, Action<string> refused)
    {
        if (!Roots.IsLoaded)
        {
            refused($"{CaFile} is not loaded");
            throw new AuthenticationException($"{CaFile} is not loaded.");
        }

        options.ClientCertificateRequired = true;
        options.ServerCertificateContext = ClientCaNames.Add(options.ServerCertificateContext!, Roots.Current);
        options.CertificateChainPolicy = ChainPolicies.Trusting(Roots.Current);

        // A resumed session has lost the client's intermediates, and may come from a listener with other roots.
        options.AllowTlsResume = false;
        options.RemoteCertificateValidationCallback = (_, certificate, chain, errors) =>
        {
            if (certificate is not null && TrustAnchors.Remaining(chain, errors) == SslPolicyErrors.None)
            {
                verified(new VerifiedClient(CaFile, $":{Convert.ToBase64String(certificate.GetRawCertData())}:"));
                return true;
            }

            if (!AllowsUnverified)
            {
                refused(certificate is null ? "it presented no certificate" : ProblemOf(chain));
            }

            return AllowsUnverified;
        };
    }

    /// <summary>A connection may be older than this setting, or its server name may have selected another listener.</summary>
    public bool HasVerified(VerifiedClient? client) => client?.CaFile == CaFile;

    private string ProblemOf(X509Chain? chain)
    {
        var status = (chain?.ChainStatus ?? []).Aggregate(X509ChainStatusFlags.NoError, (all, one) => all | one.Status);
        if ((status & (X509ChainStatusFlags.UntrustedRoot | X509ChainStatusFlags.PartialChain)) != 0)
        {
            return $"its certificate does not lead to a root in {CaFile}";
        }

        return status switch
        {
            X509ChainStatusFlags.NotTimeValid => "its certificate has expired or is not valid yet",
            X509ChainStatusFlags.NotValidForUsage => "its certificate is not for client authentication",
            _ => $"its certificate is invalid ({status})",
        };
    }
}
