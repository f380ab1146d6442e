using System.Security.Cryptography.X509Certificates;

namespace Konsul.Mesh.Model.Identity;

/// <summary>
/// A second path for a leaf. A TLS handshake carries one, and under an organization's intermediate CA that is the path to the
/// organization's root. A peer that has missed the intermediate's renewal needs the cross-signed certificate instead. So the leaf carries
/// that itself, as a data URL (RFC 2397) in the caIssuers field of its Authority Information Access extension (RFC 5280 section 4.2.2.1).
/// It earns no more trust than a certificate that the peer presents.
/// </summary>
public static class EmbeddedIssuer
{
    private const string Prefix = "data:application/pkix-cert;base64,";

    /// <param name="certificate">DER.</param>
    public static string UrlOf(ReadOnlySpan<byte> certificate) => Prefix + Convert.ToBase64String(certificate);

    /// <returns>Null if the leaf has none.</returns>
    /// <exception cref="System.Security.Cryptography.CryptographicException">The extension or the certificate is malformed.</exception>
    public static X509Certificate2? Of(X509Certificate2 leaf)
    {
        var urls = leaf.Extensions.OfType<X509AuthorityInformationAccessExtension>().SelectMany(access => access.EnumerateCAIssuersUris());
        if (urls.FirstOrDefault(url => url.StartsWith(Prefix, StringComparison.Ordinal)) is not { } embedded)
        {
            return null;
        }

        var der = new byte[embedded.Length];
        return Convert.TryFromBase64Chars(embedded.AsSpan(Prefix.Length), der, out var length)
            ? X509CertificateLoader.LoadCertificate(der.AsSpan(0, length))
            : null;
    }
}
