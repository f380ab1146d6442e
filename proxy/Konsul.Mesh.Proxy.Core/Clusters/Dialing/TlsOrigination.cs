using System.Net;
using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.Transport.Sockets;
using Konsul.Mesh.Transport.Streams;

namespace Konsul.Mesh.Proxy.Core.Clusters.Dialing;

/// <summary>
/// TLS origination to an external service. Its certificate must chain to the configured CA and list the expected name as a SAN; the common
/// name and the system trust store are ignored.
/// </summary>
internal sealed class TlsOrigination(FileSecrets files)
{
    /// <exception cref="DialException">The service's certificate is invalid, or it does not speak TLS.</exception>
    public async Task<Stream> SecureAsync(
        SocketStream plain, PeerTarget target, SslApplicationProtocol protocol, CancellationToken cancellation)
    {
        var rules = target.Outside!;
        var name = rules.Sni.Length > 0 ? rules.Sni : target.Host;
        var refusal = "";
        var tls = new TlsStream(plain, plain.Budget);
        try
        {
            await tls.AuthenticateAsClientAsync(
                new SslClientAuthenticationOptions
                {
                    TargetHost = name,
                    ClientCertificateContext = rules.CertFile.Length > 0 ? files.Certificate(rules.CertFile, rules.KeyFile).Current : null,
                    EnabledSslProtocols = TlsVersions.Available,
                    ApplicationProtocols = protocol == TlsRules.KonsulTcp ? null : [protocol],
                    CertificateRevocationCheckMode = X509RevocationMode.NoCheck,
                    CertificateChainPolicy = Policy(files.Roots(rules.CaFile).Current),
                    RemoteCertificateValidationCallback = (_, certificate, chain, errors) =>
                        (refusal = Validate(certificate as X509Certificate2, chain, errors, name)).Length == 0,
                },
                cancellation);
            return protocol != SslApplicationProtocol.Http2 || tls.NegotiatedApplicationProtocol == protocol
                ? tls
                : throw new DialException($"{target} did not negotiate HTTP/2.") { Reason = "HTTP/2 was not negotiated" };
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            await tls.DisposeAsync();
            if (e is DialException)
            {
                throw;
            }

            var reason = refusal.Length > 0 ? refusal
                : e is AuthenticationException ? "the TLS handshake failed"
                : FileSecrets.IsUnusable(e) ? "the gateway cannot use the certificate files of its config entry"
                : "the connection was closed during the TLS handshake";
            throw new DialException($"{target}: {reason}: {e.Message}", e) { Reason = reason };
        }
    }

    private static X509ChainPolicy Policy(X509Certificate2Collection roots)
    {
        var policy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            DisableCertificateDownloads = true,
            RevocationMode = X509RevocationMode.NoCheck,
        };
        policy.CustomTrustStore.AddRange(roots);
        return policy;
    }

    /// <returns>The reason for rejection; empty for a valid certificate.</returns>
    private static string Validate(X509Certificate2? certificate, X509Chain? chain, SslPolicyErrors errors, string name)
    {
        if (certificate is null || errors.HasFlag(SslPolicyErrors.RemoteCertificateNotAvailable))
        {
            return "no server certificate was presented";
        }

        if (errors.HasFlag(SslPolicyErrors.RemoteCertificateChainErrors))
        {
            var isOld = chain?.ChainStatus.Any(s => s.Status == X509ChainStatusFlags.NotTimeValid) == true;
            return isOld
                ? "the server certificate is expired or not yet valid"
                : "the server certificate is not signed by the configured CA";
        }

        return certificate.MatchesHostname(name, allowWildcards: !IPAddress.TryParse(name, out _), allowCommonName: false)
            ? ""
            : $"the server certificate is not valid for {name}";
    }
}
