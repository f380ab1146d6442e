using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Identity;

/// <summary>Generates a P-256 key and its CSR, and validates the signed chain.</summary>
internal sealed class LeafRequest : IDisposable
{
    private const int MaxChain = 1 + SvidVerifier.MaxOtherCertificates;
    private readonly ECDsa _key;

    public LeafRequest()
        : this(ECDsa.Create(ECCurve.NamedCurves.nistP256))
    {
    }

    private LeafRequest(ECDsa key) => _key = key;

    /// <summary>Loads a cached key. Throws <see cref="CryptographicException"/> if it is invalid.</summary>
    public static LeafRequest FromKey(ReadOnlySpan<byte> pkcs8)
    {
        var key = ECDsa.Create();
        try
        {
            key.ImportPkcs8PrivateKey(pkcs8, out _);
            return new LeafRequest(key);
        }
        catch
        {
            key.Dispose();
            throw;
        }
    }

    /// <summary>A PKCS#10 request without a subject; the signer assigns the identity.</summary>
    public byte[] Encode() => new CertificateRequest(new X500DistinguishedName(""), _key, HashAlgorithmName.SHA256).CreateSigningRequest();

    /// <summary>The identity, if our peers would accept the chain in both roles and its key is ours.</summary>
    /// <exception cref="CryptographicException">The signer's response is invalid.</exception>
    public WorkloadIdentity Complete(SignedChain signed, DateTimeOffset now)
    {
        if (signed.Chain.Length is < 1 or > MaxChain)
        {
            throw new CryptographicException($"The CA returned {signed.Chain.Length} certificates; expected 1 to {MaxChain}.");
        }

        using var bare = X509CertificateLoader.LoadCertificate(signed.Chain[0].Span);
        if (!bare.PublicKey.ExportSubjectPublicKeyInfo().AsSpan().SequenceEqual(_key.ExportSubjectPublicKeyInfo()))
        {
            throw new CryptographicException("The issued certificate does not match the private key.");
        }

        X509Certificate2Collection others = [.. signed.Chain.Skip(1).Select(der => X509CertificateLoader.LoadCertificate(der.Span))];
        var id = Verify(bare, others, signed.Bundle, now, SvidUsage.Server);
        Verify(bare, others, signed.Bundle, now, SvidUsage.Client);
        var leaf = bare.CopyWithPrivateKey(_key);
        return new WorkloadIdentity(id, leaf, TlsCertificate.CreateContext(leaf, others), signed.Bundle);
    }

    public void Dispose() => _key.Dispose();

    private static SpiffeId Verify(
        X509Certificate2 leaf, X509Certificate2Collection others, TrustBundle bundle, DateTimeOffset now, SvidUsage usage)
    {
        var result = SvidVerifier.For(bundle).Verify(leaf, others, now, usage);
        return result.Accepted ? result.Id : throw new CryptographicException($"The issued certificate failed validation: {result.Reason}");
    }
}
