using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Google.Protobuf;
using Grpc.Core;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Wire.V1;
using TrustBundle = Konsul.Mesh.Model.Identity.TrustBundle;

namespace Konsul.Mesh.Proxy.Control;

/// <summary>The trust bundle of a server that has not been verified, and the certificates with which it can be.</summary>
/// <param name="Leaf">The certificate whose key the server has proved.</param>
/// <param name="Presented">The rest of its TLS chain.</param>
/// <param name="IssuerChain">What it claims as the chain from its CA to the organization's root.</param>
internal sealed record UnverifiedRoots(
    TrustBundle Bundle, X509Certificate2 Leaf, X509Certificate2Collection Presented, X509Certificate2Collection IssuerChain)
{
    /// <summary>
    /// The leaf to verify under the organization's root. A server offers one for the same key as <see cref="Leaf"/> but without host
    /// names, which that root's name constraints may forbid.
    /// </summary>
    public X509Certificate2 LeafForIssuer { get; private init; } = Leaf;

    /// <summary>Sends no token, because the server could be anyone.</summary>
    /// <exception cref="RpcException">The call failed.</exception>
    /// <exception cref="InvalidDataException">The response is unusable.</exception>
    public static async Task<UnverifiedRoots> FetchAsync(
        string address, string? socketPath, OptionSpelling spelling, TimeProvider time, CancellationToken cancellation)
    {
        X509Certificate2? leaf = null;
        X509Certificate2Collection presented = [];
        using var link = new ServerLink(address, (_, certificate, chain, _) =>
        {
            // The response must come from the holder of the certificate that is verified, even if the link connects twice.
            if (certificate is null || leaf?.RawData.AsSpan().SequenceEqual(certificate.GetRawCertData()) == false)
            {
                return false;
            }

            leaf = X509CertificateLoader.LoadCertificate(certificate.GetRawCertData());
            presented = [.. chain?.ChainPolicy.ExtraStore ?? []];
            return true;
        }, time)
        { SocketPath = socketPath, Spelling = spelling };
        var deadline = (time.GetUtcNow() + ServerLink.ConnectTimeout).UtcDateTime;
        using var call = new Certificates.CertificatesClient(link.Invoker)
            .GetTrustBundleAsync(new TrustBundleRequest(), headers: null, deadline, cancellation);
        var response = await call.ResponseAsync;
        if (!TrustDomain.TryParse(response.TrustDomain, out var domain))
        {
            throw new InvalidDataException("The server's trust domain is invalid.");
        }

        var bundle = new TrustBundle(domain, [.. response.Roots.Select(root => (ReadOnlyMemory<byte>)root.ToByteArray())]);
        var proven = leaf ?? throw new InvalidDataException("The server presented no certificate.");
        var issuerChain = LoadAll(response.IssuerChain);
        var bare = response.ServerLeaf.IsEmpty ? proven : LoadAll([response.ServerLeaf])[0];
        return new UnverifiedRoots(bundle, proven, presented, issuerChain) { LeafForIssuer = HaveOneKey(bare, proven) ? bare : proven };
    }

    private static bool HaveOneKey(X509Certificate2 one, X509Certificate2 other) =>
        one.GetKeyAlgorithm() == other.GetKeyAlgorithm() && one.GetPublicKey().AsSpan().SequenceEqual(other.GetPublicKey());

    private static X509Certificate2Collection LoadAll(IEnumerable<ByteString> certificates)
    {
        try
        {
            return [.. certificates.Select(der => X509CertificateLoader.LoadCertificate(der.Span))];
        }
        catch (CryptographicException)
        {
            throw new InvalidDataException("The server's issuer chain is malformed.");
        }
    }
}
