using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Konsul.Mesh.Ca;

namespace Konsul.Mesh.Server.Features.Ca;

/// <summary>Builds the TLS context for one of the server's own leaves and its intermediates.</summary>
internal static class ServerLeaf
{
    public static SslStreamCertificateContext Context(IssuedCertificate issued, ECDsa key)
    {
        X509Certificate2Collection others = [.. issued.Chain.Skip(1).Select(der => X509CertificateLoader.LoadCertificate(der.Span))];
        return SslStreamCertificateContext.Create(issued.WithKey(key), others, offline: true);
    }
}
