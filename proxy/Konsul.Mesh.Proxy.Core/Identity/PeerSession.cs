using System.Security.Cryptography.X509Certificates;
using Konsul.Mesh.Model.Identity;

namespace Konsul.Mesh.Proxy.Core.Identity;

/// <summary>The certificate of an inbound connection: the one from the handshake, until the peer announces a renewal.</summary>
internal sealed class PeerSession(PeerCertificateValidator handshake, UInt128? connectionId)
{
    private readonly Lock _lock = new();
    private readonly (string Name, string Sni) _peering = (handshake.Bundle.Peer, handshake.Sni);

    /// <summary>DER, because the TLS stream disposes its certificate when it closes, which can be in the middle of a sweep.</summary>
    private ReadOnlyMemory<byte> _leaf = handshake.Leaf!.RawDataMemory;
    private X509Certificate2Collection? _intermediates = handshake.Intermediates;
    private DateTimeOffset _expiry = handshake.Leaf!.NotAfter.ToUniversalTime();
    private DateTimeOffset _start = handshake.Leaf!.NotBefore.ToUniversalTime();
    private TrustBundle _verifiedAgainst = handshake.Bundle;
    private bool _isTrusted = true;

    public SpiffeId Peer { get; } = handshake.Id!;

    /// <summary>Known only to the two ends of the connection; null where the platform cannot derive one.</summary>
    public UInt128? ConnectionId => connectionId;

    /// <summary>The roots that must vouch for the caller now. None do once its peering or the export has been withdrawn.</summary>
    public TrustBundle? BundleIn(IdentityState identity) => _peering.Name.Length == 0
        ? identity.Current?.Bundle
        : identity.Peerings.Admitted(_peering.Sni).FirstOrDefault(bundle => bundle.Peer == _peering.Name, TrustBundle.Empty);

    /// <returns>False when the certificate has expired or no longer chains to a root of <paramref name="bundle"/>.</returns>
    public bool IsValid(TrustBundle? bundle, DateTimeOffset now)
    {
        lock (_lock)
        {
            if (bundle is not null && !ReferenceEquals(bundle, _verifiedAgainst))
            {
                (_verifiedAgainst, _isTrusted) = (bundle, Verify(bundle, now));
            }

            return _isTrusted && now <= _expiry;
        }
    }

    /// <summary>The caller has verified the certificate against <paramref name="bundle"/>, and that it names <see cref="Peer"/>.</summary>
    public void Renew(RenewalMessage renewal, TrustBundle bundle)
    {
        lock (_lock)
        {
            (_leaf, _intermediates, _expiry) = (renewal.Leaf.RawDataMemory, renewal.Intermediates, renewal.Leaf.NotAfter.ToUniversalTime());
            (_start, _verifiedAgainst, _isTrusted) = (renewal.Leaf.NotBefore.ToUniversalTime(), bundle, true);
        }
    }

    /// <summary>Whether the last tenth of the certificate's lifetime has begun, by when its holder should have a new one.</summary>
    public bool IsExpiring(DateTimeOffset now)
    {
        lock (_lock)
        {
            return _expiry - now < (_expiry - _start) / 10;
        }
    }

    private bool Verify(TrustBundle bundle, DateTimeOffset now)
    {
        using var leaf = X509CertificateLoader.LoadCertificate(_leaf.Span);
        return SvidVerifier.For(bundle).Verify(leaf, _intermediates, now, SvidUsage.Client, Peer).Accepted;
    }
}
