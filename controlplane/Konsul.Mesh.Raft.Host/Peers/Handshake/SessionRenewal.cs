using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Konsul.Mesh.Raft.Host.Peers.Handshake;

/// <summary>
/// Chooses when to replace a connection, before a certificate that was shown on it expires. All connections to a peer have the same
/// ones, so their handshakes are spread over time.
/// </summary>
internal static class SessionRenewal
{
    /// <summary>In thousandths of the lifetime. A server has renewed its certificate by 70%.</summary>
    private const int Earliest = 800, Latest = 950;

    /// <returns>Null if the certificate is that old already. A new connection would only get the same one.</returns>
    public static DateTimeOffset? DrawTime(X509Certificate2 leaf, DateTimeOffset now)
    {
        var issued = new DateTimeOffset(leaf.NotBefore.ToUniversalTime());
        var thousandth = (leaf.NotAfter.ToUniversalTime() - issued) / 1000;
        var isOverdue = now >= issued + (Earliest * thousandth);
        return isOverdue ? null : issued + (RandomNumberGenerator.GetInt32(Earliest, Latest) * thousandth);
    }
}
