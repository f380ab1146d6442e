using System.Net.Security;
using System.Runtime.CompilerServices;
using System.Security.Cryptography.X509Certificates;

namespace Konsul.Mesh.Net;

/// <summary>
/// Makes a server name the CAs that it accepts (RFC 8446 section 4.2.4), so that a client with several certificates sends the right one.
/// The runtime keeps the names in the context of the server's certificate, so each pair of a certificate and CAs gets its own. Thread-safe.
/// </summary>
public static class ClientCaNames
{
    /// <summary>Longer lists are left out. Java refuses a handshake message above 32 KiB.</summary>
    private const int MaxBytes = 24 * 1024;

    private static readonly ConditionalWeakTable<
        X509Certificate2Collection, ConditionalWeakTable<SslStreamCertificateContext, SslStreamCertificateContext>> Contexts = [];

    /// <param name="authorities">Must not change afterward.</param>
    /// <returns>The same certificate and chain. Windows can name only the CAs of a system store, so there it is unchanged.</returns>
    public static SslStreamCertificateContext Add(SslStreamCertificateContext context, X509Certificate2Collection authorities) =>
        Platform.IsUnix ? Contexts.GetOrCreateValue(authorities).GetOrAdd(context, Create, authorities) : context;

    private static SslStreamCertificateContext Create(SslStreamCertificateContext context, X509Certificate2Collection authorities)
    {
        var fits = authorities.Sum(authority => authority.SubjectName.RawData.Length) <= MaxBytes;
        var trust = fits ? SslCertificateTrust.CreateForX509Collection(authorities, sendTrustInHandshake: true) : null;
        return TlsCertificate.CreateContext(context.TargetCertificate, [.. context.IntermediateCertificates], trust);
    }
}
