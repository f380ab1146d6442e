using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Raft.Host.Peers.Handshake;

/// <summary>
/// An untrusted, self-signed TLS certificate used until the mesh issues one. It provides a key to bind the token proof to.
/// </summary>
internal static class EphemeralCertificate
{
    private const int LifetimeDays = 3650;

    public static SslStreamCertificateContext Create(TimeProvider time)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=konsul-server", key, HashAlgorithmName.SHA256);
        var now = time.GetUtcNow();
        return TlsCertificate.CreateContext(request.CreateSelfSigned(now.AddDays(-1), now.AddDays(LifetimeDays)));
    }
}
