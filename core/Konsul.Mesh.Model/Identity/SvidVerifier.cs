using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Konsul.Mesh.Model.Identity;

/// <summary>
/// Verifies peer certificates on both ends of a connection and in the control plane, per SPIFFE X.509-SVID, against one bundle and never
/// the system store. Thread-safe. Bad input yields a result, never an exception.
/// </summary>
/// <remarks>
/// Peers reconnect with the same leaf, so successful chain builds are cached by SHA-256 and role, with the chain's validity period. A hit
/// rechecks the time and expected ID; everything else depends only on the leaf and the roots, so it is as strict as a full check. Only
/// leaves signed by the mesh CA can fill the cache, and each bundle starts with an empty one.
/// </remarks>
public sealed class SvidVerifier
{
    /// <summary>Certificates a peer may send beside its leaf; path building is exponential in the worst case.</summary>
    public const int MaxOtherCertificates = 8;

    /// <summary>More than the sidecars of one server, which verifies their certificates for every request.</summary>
    private const int MaxRemembered = 16_384;

    /// <summary>A peer's CA is not trusted, and can sign any number of leaves.</summary>
    private const int MaxRememberedOfPeer = 1024;

    private static readonly ConditionalWeakTable<TrustBundle, SvidVerifier> Verifiers = new();
    private readonly TrustBundle _bundle;
    private readonly ImmutableArray<X509Certificate2> _roots;
    private readonly ConcurrentDictionary<Leaf, Proof> _remembered = new();

    /// <summary>Counted here, because the dictionary's count takes all its locks.</summary>
    private uint _additions;

    private SvidVerifier(TrustBundle bundle)
    {
        _bundle = bundle;
        _roots = [.. bundle.Roots.Select(TryLoad).OfType<X509Certificate2>()];
    }

    /// <summary>Returns the verifier cached for this bundle instance. Unparsable roots are not trusted.</summary>
    public static SvidVerifier For(TrustBundle bundle) => Verifiers.GetValue(bundle, static b => new SvidVerifier(b));

    /// <summary>Whether a client's leaf names a service. Nothing is verified.</summary>
    public static bool ClaimsAService(X509Certificate2 leaf) => SvidProfile.Check(leaf, SvidUsage.Client).Id?.Service is not null;

    /// <param name="leaf">The peer's certificate; null if it sent none.</param>
    /// <param name="others">The rest of the peer's chain in any order (ExtraStore in a TLS callback), or null.</param>
    /// <param name="now">The time at which every certificate of the chain must be valid.</param>
    /// <param name="usage">The peer's role in this connection.</param>
    /// <param name="expected">The only id to accept; null accepts every workload of the trust domain.</param>
    public SvidResult Verify(
        X509Certificate2? leaf, X509Certificate2Collection? others, DateTimeOffset now, SvidUsage usage, SpiffeId? expected = null)
    {
        if (leaf is null)
        {
            return SvidResult.Reject(SvidError.NoCertificate, "The peer sent no certificate.");
        }

        var key = Leaf.Of(leaf, usage);
        if (_remembered.TryGetValue(key, out var proof) && proof.From <= now && now <= proof.Until)
        {
            return CheckExpected(SvidResult.Accept(proof.Id) with { BoundTo = proof.BoundTo }, expected);
        }

        SvidResult full;
        try
        {
            full = VerifyFully(leaf, others, now, usage, out proof);
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            // Dates and names are decoded on first use; what they throw for garbage differs by field.
            return SvidResult.Reject(SvidError.Malformed, $"The certificate cannot be read: {e.Message}");
        }

        if (!full.Accepted)
        {
            return full;
        }

        if (Interlocked.Increment(ref _additions) % (_bundle.Peer.Length > 0 ? MaxRememberedOfPeer : MaxRemembered) == 0)
        {
            _remembered.Clear();
        }

        _remembered[key] = proof;
        return CheckExpected(full, expected);
    }

    private SvidResult VerifyFully(
        X509Certificate2 leaf, X509Certificate2Collection? others, DateTimeOffset now, SvidUsage usage, out Proof proof)
    {
        proof = default;
        var own = SvidProfile.Check(leaf, usage);
        return own.Accepted
            ? CheckDomainAndTime(own.Id, leaf, now) ?? CheckChain(own.Id, leaf, others, now, usage, out proof)
            : own;
    }

    private static SvidResult CheckExpected(SvidResult proven, SpiffeId? expected) =>
        expected is null || proven.Id!.Equals(expected)
            ? proven
            : SvidResult.Reject(SvidError.UnexpectedId, $"The peer is {proven.Id}; {expected} was expected.");

    private SvidResult? CheckDomainAndTime(SpiffeId id, X509Certificate2 leaf, DateTimeOffset now)
    {
        if (id.TrustDomain != _bundle.TrustDomain)
        {
            return SvidResult.Reject(
                SvidError.ForeignTrustDomain, $"The peer is {id}, which is outside trust domain {_bundle.TrustDomain}.");
        }

        if (now < From(leaf))
        {
            return SvidResult.Reject(
                SvidError.NotYetValid,
                $"The certificate of {id} is not valid before {From(leaf):u}; the current time is {now.UtcDateTime:u}.");
        }

        return now > Until(leaf)
            ? SvidResult.Reject(
                SvidError.Expired, $"The certificate of {id} expired at {Until(leaf):u}; the current time is {now.UtcDateTime:u}.")
            : null;
    }

    private SvidResult CheckChain(
        SpiffeId id, X509Certificate2 leaf, X509Certificate2Collection? others, DateTimeOffset now, SvidUsage usage, out Proof proof)
    {
        proof = default;
        if (others?.Count > MaxOtherCertificates)
        {
            return SvidResult.Reject(
                SvidError.TooManyCertificates,
                $"The peer sent {others.Count} intermediate certificates; the limit is {MaxOtherCertificates}.");
        }

        using var chain = new X509Chain();
        var policy = chain.ChainPolicy;
        policy.TrustMode = X509ChainTrustMode.CustomRootTrust;
        policy.DisableCertificateDownloads = true;
        policy.RevocationMode = X509RevocationMode.NoCheck;
        policy.VerificationTime = now.UtcDateTime;
        policy.VerificationTimeIgnored = false;

        // The CA limits the application policies of a leaf outside the default namespace to serverAuth, so that releases without
        // namespaces refuse it as a client. Its extended key usage has been checked, and its issuers' is checked below.
        var isNamespaced = id.QualifiedService != id.Service;
        if (!isNamespaced)
        {
            policy.ApplicationPolicy.Add(SvidProfile.OidOf(usage));
        }

        foreach (var root in _roots)
        {
            policy.CustomTrustStore.Add(root);
        }

        if (others is not null)
        {
            policy.ExtraStore.AddRange(others);
        }

        // Build's answer alone decides; the status flags only explain (CVE-2024-0057).
        if (!chain.Build(leaf) && !BuildThroughEmbeddedIssuer(chain, leaf))
        {
            var status = string.Join(", ", chain.ChainStatus.Select(s => s.Status).Distinct());
            return SvidResult.Reject(SvidError.Untrusted, $"No chain to a root of trust domain {_bundle.TrustDomain}: {status}.");
        }

        var certificates = chain.ChainElements.Select(e => e.Certificate).ToList();
        if (isNamespaced && !certificates.Skip(1).All(issuer => SvidProfile.MayIssueFor(issuer, usage)))
        {
            return SvidResult.Reject(SvidError.Untrusted, $"The extended key usage of an issuer of {id} does not allow the role {usage}.");
        }

        var bound = certificates.Skip(1).Select(AuthorityName.DatacenterOf).FirstOrDefault(d => d is not null);
        if (bound is not null && id.Datacenter is { } there && there != bound)
        {
            return SvidResult.Reject(SvidError.OtherDatacenter, $"The peer is {id}, but its CA may only issue for datacenter {bound}.");
        }

        if (_bundle.Peer.Length > 0)
        {
            if (QualifiedName.Check(id.QualifiedService) is not null || Names.CheckName(id.Datacenter) is not null)
            {
                return SvidResult.Reject(SvidError.BadId, $"{id} is not a service of peer {_bundle.Peer}.");
            }

            id = id.AtPeer(_bundle.Peer);
        }

        proof = new Proof(id, bound, certificates.Max(From), certificates.Min(Until));
        return SvidResult.Accept(id) with { BoundTo = bound };
    }

    /// <summary>The presented certificates are left out, because OpenSSL tries only the first issuer that it finds.</summary>
    private static bool BuildThroughEmbeddedIssuer(X509Chain chain, X509Certificate2 leaf)
    {
        if (EmbeddedIssuer.Of(leaf) is not { } issuer)
        {
            return false;
        }

        chain.ChainPolicy.ExtraStore.Clear();
        chain.ChainPolicy.ExtraStore.Add(issuer);
        return chain.Build(leaf);
    }

    private static DateTimeOffset From(X509Certificate2 certificate) => certificate.NotBefore.ToUniversalTime();

    private static DateTimeOffset Until(X509Certificate2 certificate) => certificate.NotAfter.ToUniversalTime();

    private static X509Certificate2? TryLoad(ReadOnlyMemory<byte> der)
    {
        try
        {
            return X509CertificateLoader.LoadCertificate(der.Span);
        }
        catch (CryptographicException)
        {
            return null;
        }
    }

    private readonly record struct Proof(SpiffeId Id, string? BoundTo, DateTimeOffset From, DateTimeOffset Until);

    private readonly record struct Leaf(UInt128 HashHigh, UInt128 HashLow, SvidUsage Usage)
    {
        public static Leaf Of(X509Certificate2 leaf, SvidUsage usage)
        {
            Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
            SHA256.HashData(leaf.RawDataMemory.Span, hash);
            var halves = MemoryMarshal.Cast<byte, UInt128>(hash);
            return new Leaf(halves[0], halves[1], usage);
        }
    }
}
