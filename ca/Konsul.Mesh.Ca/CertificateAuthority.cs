using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Konsul.Mesh.Model.Identity;
using Org.BouncyCastle.Asn1.X509;

namespace Konsul.Mesh.Ca;

/// <summary>
/// The CA of one trust domain: creates roots, cross-signs other roots and issues leaves. It has no clock and no storage. Thread-safe.
/// </summary>
public sealed class CertificateAuthority : IDisposable
{
    public static readonly TimeSpan DefaultRootLifetime = TimeSpan.FromDays(3650);

    /// <summary>How far certificates are backdated to allow for clock skew; a tenth of their lifetime if that is less.</summary>
    public static readonly TimeSpan MaxBackdate = TimeSpan.FromSeconds(30);

    private const int KeyIdBytesInName = 8;

    /// <summary>A leaf that is cut to a cross-signed certificate still lasts this share of that: an hour of 48.</summary>
    private const double MinShareOfCrossSigned = 1.0 / 48;

    private readonly SigningKey _key;
    private readonly CaSubject _subject;
    private readonly DateTimeOffset _notBefore;
    private readonly DateTimeOffset _notAfter;
    private readonly ImmutableArray<ReadOnlyMemory<byte>> _importedChain;

    /// <summary>In a secondary datacenter, the certificate through which the other datacenters verify its leaves.</summary>
    private readonly RootDescription? _linkToPrimary;

    private CertificateAuthority(SealedRoot root, X509Certificate2 certificate, SigningKey key)
    {
        TrustDomain = root.TrustDomain;
        Root = root;
        Bundle = new TrustBundle(TrustDomain, [root.Certificate]);
        _key = key;
        _subject = CaSubject.Of(certificate);
        (_notBefore, _notAfter) = (certificate.NotBefore.ToUniversalTime(), certificate.NotAfter.ToUniversalTime());
        _importedChain = root.Chain;
        if (!root.CrossSigned.IsEmpty && AuthorityName.DatacenterOf(certificate) is not null)
        {
            _linkToPrimary = RootDescription.FromDer(root.CrossSigned.Span);
        }
    }

    public TrustDomain TrustDomain { get; }

    public SealedRoot Root { get; }

    public DateTimeOffset NotBefore => _notBefore;

    /// <summary>A trust bundle with only this root.</summary>
    public TrustBundle Bundle { get; }

    /// <summary>
    /// Generates a key and a self-signed root. The subject includes the start of the key id, so each root has its own name.
    /// </summary>
    /// <param name="clusterId">Names the trust domain.</param>
    /// <param name="lifetime">Default <see cref="DefaultRootLifetime"/>.</param>
    /// <param name="keySpec">Default <see cref="KeySpec.Default"/>.</param>
    /// <param name="datacenter">Set for the root of a secondary datacenter; see <see cref="AuthorityName"/>.</param>
    public static SealedRoot CreateRoot(
        Guid clusterId,
        ReadOnlySpan<byte> keyEncryptionKey,
        DateTimeOffset now,
        TimeSpan? lifetime = null,
        KeySpec? keySpec = null,
        string? datacenter = null)
    {
        using var key = SigningKey.Generate(keySpec ?? KeySpec.Default);
        var ttl = lifetime ?? DefaultRootLifetime;
        var keyId = CertificateProfiles.KeyIdOf(key.PublicKey);
        var name = new X500DistinguishedName(
            $"CN={AuthorityName.For(datacenter)}, OU={Convert.ToHexStringLower(keyId, 0, KeyIdBytesInName)}");
        var subject = new CaSubject(name, key.PublicKey, keyId);
        var root = CertificateProfiles.Authority(subject, subject, TrustDomain.ForCluster(clusterId))
            .Sign(key, now - Backdate(ttl), now + ttl);
        return SealedRoot.Seal(clusterId, root.GetEncoded(), key, [], keyEncryptionKey);
    }

    /// <exception cref="CryptographicException">The key is damaged, was sealed with another key, or is not this root's.</exception>
    public static CertificateAuthority Open(SealedRoot root, ReadOnlySpan<byte> keyEncryptionKey)
    {
        using var certificate = X509CertificateLoader.LoadCertificate(root.Certificate.Span);
        return new CertificateAuthority(root, certificate, root.Unseal(certificate, keyEncryptionKey));
    }

    /// <summary>Issues a leaf for the public key of a CSR.</summary>
    /// <param name="csr">PKCS#10 in DER; untrusted.</param>
    /// <param name="id">The caller's identity, as established by the control plane.</param>
    /// <param name="policy">Lifetime and additional SANs.</param>
    public SigningResult Sign(ReadOnlyMemory<byte> csr, SpiffeId id, LeafPolicy policy, DateTimeOffset now)
    {
        var error = CsrPolicy.Check(csr, id, out var key, out var reason);
        return error == SigningError.None
            ? Issue(key!.ExportSubjectPublicKeyInfo(), id, policy, now)
            : SigningResult.Reject(error, reason);
    }

    /// <summary>Issues a leaf for a key generated in this process.</summary>
    public SigningResult Sign(ECDsa key, SpiffeId id, LeafPolicy policy, DateTimeOffset now) =>
        Issue(key.ExportSubjectPublicKeyInfo(), id, policy, now);

    /// <summary>Whether another root renews this one: same name, same key. Leaves then verify under both without cross-signing.</summary>
    public bool IsRenewedBy(ReadOnlyMemory<byte> root)
    {
        using var certificate = X509CertificateLoader.LoadCertificate(root.Span);
        var other = CaSubject.Of(certificate);
        return other.HasNameAndKeyIdOf(_subject) && other.PublicKey.Equals(_subject.PublicKey);
    }

    /// <summary>Cross-signs the next root, so that peers that trust only this root accept its leaves. Valid while both roots are.</summary>
    /// <param name="next">A root of the same trust domain in DER.</param>
    /// <exception cref="CryptographicException">This root is not valid now, or the two cannot be told apart in a chain.</exception>
    public ReadOnlyMemory<byte> CrossSign(ReadOnlyMemory<byte> next, DateTimeOffset now)
    {
        using var other = X509CertificateLoader.LoadCertificate(next.Span);
        return CrossSign(other, null, now);
    }

    /// <summary>Cross-signs the root of a secondary datacenter, which may then issue only leaves, and only for that datacenter.</summary>
    /// <param name="root">DER; untrusted.</param>
    /// <param name="datacenter">The datacenter that the root must name.</param>
    /// <exception cref="CryptographicException">This root is not valid now, or the other is not a root of that datacenter.</exception>
    public ReadOnlyMemory<byte> CrossSign(ReadOnlyMemory<byte> root, string datacenter, DateTimeOffset now)
    {
        using var other = X509CertificateLoader.LoadCertificate(root.Span);
        if (AuthorityName.DatacenterOf(other) != datacenter)
        {
            throw new CryptographicException($"The root's common name must be \"{AuthorityName.For(datacenter)}\".");
        }

        return CaRequirements.CheckRoot(other, TrustDomain, now) is { } error
            ? throw new CryptographicException($"The root {error}.")
            : CrossSign(other, 0, now);
    }

    /// <summary>Signs a generated root again, valid from now. Its name, key and expiry stay, so its leaves verify under both.</summary>
    public SealedRoot Reissue(DateTimeOffset now, ReadOnlySpan<byte> keyEncryptionKey)
    {
        var root = CertificateProfiles.Authority(_subject, _subject, TrustDomain).Sign(_key, now - MaxBackdate, _notAfter);
        return SealedRoot.Seal(Root.ClusterId, root.GetEncoded(), _key, [], keyEncryptionKey);
    }

    /// <summary>Whether the root is valid for at least <see cref="LeafPolicy.MinLifetime"/> from now.</summary>
    public bool CanSignAt(DateTimeOffset now) => now >= _notBefore && now + LeafPolicy.MinLifetime <= _notAfter;

    public void Dispose() => _key.Dispose();

    private byte[] CrossSign(X509Certificate2 other, int? pathLength, DateTimeOffset now)
    {
        if (!CanSignAt(now))
        {
            throw new CryptographicException(NotValid(now));
        }

        var subject = CaSubject.Of(other);
        if (subject.HasNameAndKeyIdOf(_subject))
        {
            throw new CryptographicException("Cannot cross-sign a root with the same subject and key identifier.");
        }

        var (from, until) = (Later(_notBefore, other.NotBefore.ToUniversalTime()), Earlier(_notAfter, other.NotAfter.ToUniversalTime()));
        return CertificateProfiles.Authority(subject, _subject, TrustDomain, pathLength).Sign(_key, from, until).GetEncoded();
    }

    private SigningResult Issue(byte[] publicKey, SpiffeId id, LeafPolicy policy, DateTimeOffset now)
    {
        if (id.TrustDomain != TrustDomain)
        {
            return SigningResult.Reject(SigningError.ForeignTrustDomain, $"{id} is not in this CA's trust domain, {TrustDomain}.");
        }

        if (!CanSignAt(now))
        {
            return SigningResult.Reject(SigningError.IssuerNotValid, NotValid(now));
        }

        var notAfter = Earlier(now + policy.Lifetime, LatestExpiry(now));
        var notBefore = Later(now - Backdate(notAfter - now), _notBefore);
        var embeddedIssuer = PresentsImportedChain(id) ? Root.CrossSigned.Span : [];
        var leaf = CertificateProfiles.Leaf(SubjectPublicKeyInfo.GetInstance(publicKey), _subject, id, policy, embeddedIssuer)
            .Sign(_key, notBefore, notAfter);
        return new SigningResult(
            new IssuedCertificate
            {
                Id = id,
                SerialNumber = CertificateText.Hex(leaf.SerialNumber.ToByteArray()),
                NotBefore = leaf.NotBefore,
                NotAfter = leaf.NotAfter,
                Chain = [leaf.GetEncoded(), .. IntermediatesFor(id)],
            },
            SigningError.None,
            "");
    }

    /// <summary>
    /// A leaf that outlived the primary's signature would stop working across datacenters before its holder renews it. While the primary
    /// is unreachable that signature may lapse, and leaves must go on working locally, so they never become shorter than a minimum.
    /// </summary>
    private DateTimeOffset LatestExpiry(DateTimeOffset now)
    {
        if (_linkToPrimary is not { } link)
        {
            return _notAfter;
        }

        var shortest = LeafPolicy.MinLifetime + ((link.NotAfter - link.NotBefore) * MinShareOfCrossSigned);
        return Earlier(Later(link.NotAfter, now + shortest), _notAfter);
    }

    /// <summary>
    /// SslStream presents a single path. Under an imported CA, services present the path to the organisation's root. Servers present the
    /// path to the previous mesh root, so that a proxy that missed the rotation can still connect and fetch the new trust bundle.
    /// </summary>
    private ImmutableArray<ReadOnlyMemory<byte>> IntermediatesFor(SpiffeId id) =>
        PresentsImportedChain(id) ? _importedChain : Root.CrossSigned.IsEmpty ? [] : [Root.CrossSigned];

    private bool PresentsImportedChain(SpiffeId id) => id.Service is not null && !_importedChain.IsEmpty;

    private string NotValid(DateTimeOffset now) => $"The root is valid from {_notBefore:u} to {_notAfter:u}; the current time is {now:u}.";

    private static TimeSpan Backdate(TimeSpan lifetime) => lifetime / 10 < MaxBackdate ? lifetime / 10 : MaxBackdate;

    private static DateTimeOffset Earlier(DateTimeOffset a, DateTimeOffset b) => a < b ? a : b;

    private static DateTimeOffset Later(DateTimeOffset a, DateTimeOffset b) => a > b ? a : b;
}
