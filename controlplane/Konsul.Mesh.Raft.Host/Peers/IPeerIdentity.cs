using System.Net.Security;
using System.Security.Cryptography.X509Certificates;

namespace Konsul.Mesh.Raft.Host.Peers;

/// <summary>Provides this server's certificate and validates its peers'. Called from any thread; must not block.</summary>
public interface IPeerIdentity
{
    /// <summary>Leaf and key, ready for handshakes; null while the server has no usable one. It may change at any time.</summary>
    SslStreamCertificateContext? Current { get; }

    /// <summary>Whether a certificate, and therefore a trust bundle, is available.</summary>
    bool HasCertificate => Current is not null;

    /// <summary>Whether this is a valid server certificate of our trust domain now, see <see cref="ServerName"/>. Bad input is a result, not an exception.</summary>
    /// <param name="leaf">The peer's certificate; it has proven to hold the key.</param>
    /// <param name="others">The rest of the peer's chain, limited in length.</param>
    /// <param name="role">The peer's end of the connection.</param>
    /// <param name="nodeId">The node ID in the certificate.</param>
    /// <param name="reason">For the log when refused.</param>
    bool Verify(X509Certificate2 leaf, X509Certificate2Collection others, PeerRole role, out ulong nodeId, out string reason);

    /// <summary>A connection that this server dialed has failed, because one end does not accept the other's certificate.</summary>
    void OnCertificateRejected()
    {
    }
}
