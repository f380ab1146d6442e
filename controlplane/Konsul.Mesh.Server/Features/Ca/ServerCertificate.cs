using System.Net;
using System.Net.Security;
using System.Runtime.CompilerServices;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Konsul.Mesh.Ca;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Net;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Features.Ca;

/// <summary>
/// The gRPC port's certificate from the mesh CA, renewed at 50% to 70% of its lifetime without closing connections. A client certificate is
/// optional, but the handshake fails for one that its holder could not renew here, such as a leaf of another trust domain.
/// </summary>
internal sealed class ServerCertificate : IDisposable
{
    private readonly LeafIssuer _issuer;
    private readonly TimeProvider _time;
    private readonly ServerLeaf _leaf;

    /// <summary>The intermediates that came with each open connection's certificate, to verify it again under a new bundle.</summary>
    private readonly ConditionalWeakTable<X509Certificate2, X509Certificate2Collection> _presented = [];
    private volatile BareLeaf? _bare;

    public ServerCertificate(
        LeafIssuer issuer, IEnumerable<string> subjectNames, IRandom random, TimeProvider time, ILogger<ServerCertificate> log)
    {
        (_issuer, _time) = (issuer, time);
        var names = subjectNames.ToLookup(name => IPAddress.TryParse(name, out _));
        var policy = LeafPolicy.Default with
        {
            DnsNames = [.. names[false]],
            Addresses = [.. names[true].Select(IPAddress.Parse).Distinct()],
        };
        _leaf = new ServerLeaf("gRPC", key => issuer.SignOwn(key, policy with { Lifetime = issuer.Lifetime }), issuer, random, time, log);
    }

    /// <summary>Raised with the address of a client whose certificate has failed the handshake.</summary>
    public event Action<EndPoint?>? ClientRefused;

    /// <exception cref="AuthenticationException">The CA is not open yet: the connection ends.</exception>
    public SslStreamCertificateContext Current =>
        _leaf.Current ?? throw new AuthenticationException("This server has no certificate yet.");

    /// <summary>The roots that peers are verified by.</summary>
    public TrustBundle Trusted => _issuer.Bundle;

    /// <summary>Issues the first certificate. Call once the CA is open.</summary>
    public void Start(bool isProvisional = false)
    {
        IsProvisional |= isProvisional;
        _leaf.Start();
        IsProvisional = isProvisional;
    }

    /// <summary>It was issued from the saved state, by a server that has not found a leader since it started.</summary>
    public bool IsProvisional { get; private set; }

    /// <summary>Until the present certificate expires; null before the first.</summary>
    public TimeSpan? RemainingLife => _leaf.Current?.TargetCertificate.NotAfter.ToUniversalTime() - _time.GetUtcNow();

    /// <summary>
    /// A second leaf for the current key, with this server's SPIFFE ID alone. The name constraints of an organization's CA may forbid the
    /// host names of the first, such as localhost, and a proxy could then not verify it under the organization's root.
    /// </summary>
    /// <returns>DER; empty unless a valid intermediate CA signs.</returns>
    public ReadOnlyMemory<byte> WithoutHostNames()
    {
        var authority = _issuer.Authority;
        if (authority.Root.Chain.IsEmpty || _leaf.Current is not { } shown || !authority.CanSignAt(_time.GetUtcNow()))
            return default;
        if (_bare is { } known && ReferenceEquals(known.Shown, shown) && ReferenceEquals(known.Signer, authority))
            return known.Certificate;

        using var key = shown.TargetCertificate.GetECDsaPublicKey()!;
        var issued = _issuer.SignOwn(key, LeafPolicy.Default with { Lifetime = _issuer.Lifetime });
        _bare = new BareLeaf(shown, authority, issued.Leaf);
        return issued.Leaf;
    }

    /// <summary>TLS options for an inbound connection.</summary>
    public SslServerAuthenticationOptions Handshake(EndPoint? client) => new()
    {
        ServerCertificateContext = Current,
        ClientCertificateRequired = true,
        AllowTlsResume = false,
        CertificateChainPolicy = ChainPolicies.TrustingNothing(),
        RemoteCertificateValidationCallback = (_, certificate, chain, _) =>
        {
            var mayConnect = certificate is null || MayConnect(certificate as X509Certificate2, chain);
            if (!mayConnect)
                ClientRefused?.Invoke(client);
            return mayConnect;
        },
    };

    /// <summary>
    /// An expired or future-dated leaf passes the handshake, or its holder could never renew it. So does a service's leaf of an unknown
    /// root, which the sidecars have when the servers are rebuilt from a snapshot that predates a rotation. Such a leaf proves nothing:
    /// authorization calls <see cref="Verify"/> again for every request.
    /// </summary>
    private bool MayConnect(X509Certificate2? certificate, X509Chain? chain)
    {
        var result = Verify(certificate, chain);

        // Only another datacenter's CA is missing from the bundle. SslStream disposes its chain after this call, hence the copies.
        if (result is { Accepted: true, BoundTo: { } datacenter } && datacenter != _issuer.Datacenter && chain is not null)
            _presented.AddOrUpdate(certificate!, [.. chain.ChainPolicy.ExtraStore.Select(other => new X509Certificate2(other))]);
        return result is { Accepted: true } or { Error: SvidError.NotYetValid }
            || (result.Error == SvidError.Untrusted && SvidVerifier.ClaimsAService(certificate!))
            || certificate?.NotAfter.ToUniversalTime() <= _time.GetUtcNow().UtcDateTime;
    }

    /// <summary>Verifies a client certificate at the current time, because a connection may outlive its certificate.</summary>
    public SvidResult Verify(X509Certificate2? certificate, X509Chain? chain = null)
    {
        var intermediates = chain?.ChainPolicy.ExtraStore;
        if (intermediates is null && certificate is not null)
            _presented.TryGetValue(certificate, out intermediates);
        return SvidVerifier.For(_issuer.Bundle).Verify(certificate, intermediates, _time.GetUtcNow(), SvidUsage.Client);
    }

    /// <summary>TLS options for connecting to a server in another datacenter.</summary>
    /// <param name="shown">See <see cref="Current"/>.</param>
    /// <param name="datacenter">The peer's expected datacenter; empty for any.</param>
    public SslClientAuthenticationOptions Dial(SslStreamCertificateContext shown, string datacenter) => new()
    {
        ClientCertificateContext = shown,
        AllowTlsResume = false,
        CertificateChainPolicy = ChainPolicies.TrustingNothing(),
        RemoteCertificateValidationCallback = (_, certificate, chain, _) => SvidVerifier.For(_issuer.Bundle)
            .Verify(certificate as X509Certificate2, chain?.ChainPolicy.ExtraStore, _time.GetUtcNow(), SvidUsage.Server)
            is { Accepted: true, Id: { IsServer: true } id }
            && (datacenter.Length == 0 || id.Datacenter == datacenter),
    };

    /// <summary>The datacenter in a server's client certificate; null if it is not a valid server certificate.</summary>
    public string? ServerOf(X509Certificate2? certificate) =>
        certificate is not null && Verify(certificate) is { Accepted: true, Id: { IsServer: true } id } ? id.Datacenter : null;

    public void Dispose() => _leaf.Dispose();

    private sealed record BareLeaf(SslStreamCertificateContext Shown, CertificateAuthority Signer, ReadOnlyMemory<byte> Certificate);
}
