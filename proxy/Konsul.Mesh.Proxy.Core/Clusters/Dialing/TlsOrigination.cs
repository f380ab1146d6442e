using System.Net;
using System.Net.Security;
using System.Runtime.CompilerServices;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Streams;

namespace Konsul.Mesh.Proxy.Core.Clusters.Dialing;

/// <summary>
/// TLS origination to an external service or a gateway's backend. Its certificate must chain to the configured CA and list the expected
/// name as a SAN. The common name is ignored, and so is the system trust store unless the rules ask for it.
/// </summary>
internal sealed class TlsOrigination(FileSecrets files)
{
    private static readonly ConditionalWeakTable<OutsideRules, X509Certificate2Collection> InlineRoots = [];

    /// <exception cref="DialException">The service's certificate is invalid, or it does not speak TLS.</exception>
    public async Task<Stream> SecureAsync(
        Stream plain, BufferBudget budget, PeerTarget target, SslApplicationProtocol protocol, CancellationToken cancellation)
    {
        var rules = target.Outside!;
        var name = rules.Sni.Length > 0 ? rules.Sni : target.Host;
        string[] names = rules.SubjectAltNames.Length > 0 ? rules.SubjectAltNames.Split(' ') : [name];
        var refusal = "";
        var tls = new TlsStream(plain, budget);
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
                    CertificateChainPolicy = ChainPolicies.Trusting(RootsOf(rules)),
                    RemoteCertificateValidationCallback = (_, certificate, chain, errors) =>
                        (refusal = Validate(certificate as X509Certificate2, chain, errors, names)).Length == 0,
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
            throw new DialException($"{target}: {reason}: {TlsFailure.ReasonOf(e)}", e) { Reason = reason };
        }
    }

    private X509Certificate2Collection? RootsOf(OutsideRules rules) => rules switch
    {
        { UsesSystemRoots: true } => null,
        { CaPem: not "" } => InlineRoots.GetValue(rules, ReadInlineRoots),
        _ => files.Roots(rules.CaFile).Current,
    };

    private static X509Certificate2Collection ReadInlineRoots(OutsideRules rules)
    {
        X509Certificate2Collection roots = [];
        roots.ImportPem(rules.CaPem);
        return roots;
    }

    /// <returns>The reason for rejection; empty for a valid certificate.</returns>
    private static string Validate(X509Certificate2? certificate, X509Chain? chain, SslPolicyErrors errors, string[] names)
    {
        if (certificate is null || errors.HasFlag(SslPolicyErrors.RemoteCertificateNotAvailable))
        {
            return "no server certificate was presented";
        }

        if (TrustAnchors.Remaining(chain, errors).HasFlag(SslPolicyErrors.RemoteCertificateChainErrors))
        {
            var isOld = chain?.ChainStatus.Any(s => s.Status == X509ChainStatusFlags.NotTimeValid) == true;
            return isOld
                ? "the server certificate is expired or not yet valid"
                : "the server certificate is not signed by the configured CA";
        }

        return Array.Exists(names, name => HasName(certificate, name))
            ? ""
            : $"the server certificate is not valid for {string.Join(" or ", names)}";
    }

    /// <param name="name">An address, a URI, a host name, or a wildcard that stands for one label.</param>
    private static bool HasName(X509Certificate2 certificate, string name)
    {
        var isAddress = IPAddress.TryParse(name, out _);
        var extension = certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>().FirstOrDefault();
        if (!isAddress && name.Contains(':'))
        {
            return extension is not null && SubjectAlternativeNames.TryReadUris(extension.RawData, out var uris) && uris.Contains(name);
        }

        if (name.StartsWith("*.", StringComparison.Ordinal))
        {
            var domains = (extension?.EnumerateDnsNames() ?? []).Select(own => own[Math.Max(0, own.IndexOf('.'))..]);
            return domains.Contains(name[1..], StringComparer.OrdinalIgnoreCase);
        }

        return certificate.MatchesHostname(name, allowWildcards: !isAddress, allowCommonName: false);
    }
}
