using System.Security.Cryptography.X509Certificates;
using Konsul.Mesh.Model.Identity;

namespace Konsul.Mesh.Ca;

/// <summary>Checks of CA certificates that were issued elsewhere. Each returns null, or a predicate such as "is not self-signed".</summary>
internal static class CaRequirements
{
    /// <summary>How long a CA that nothing renews must stay valid.</summary>
    public static readonly TimeSpan DefaultMinValidity = LeafPolicy.DefaultLifetime;

    /// <summary>For any certificate whose key is to sign the mesh's leaves.</summary>
    public static string? CheckSigner(X509Certificate2 certificate, DateTimeOffset now, TimeSpan minValidity) =>
        CheckIssuer(certificate, now, minValidity)
        ?? (KeyUsage(certificate) is null ? "must have the key usage keyCertSign" : null)
        ?? (CertificateText.KeyId(certificate).Length == 0 ? "must have a subject key identifier" : null);

    /// <summary>For a certificate that is used as a trust anchor as it is.</summary>
    public static string? CheckRoot(X509Certificate2 certificate, TrustDomain domain, DateTimeOffset now)
    {
        if (!certificate.SubjectName.RawData.AsSpan().SequenceEqual(certificate.IssuerName.RawData))
        {
            return "is not self-signed";
        }

        if (CheckSigner(certificate, now, DefaultMinValidity) is { } error)
        {
            return error;
        }

        if (BasicConstraints(certificate) is { HasPathLengthConstraint: true })
        {
            return "is self-signed and must not have a path length constraint";
        }

        var names = certificate.Extensions.Where(e => e.Oid?.Value == SubjectAlternativeNames.Oid).ToList();
        return names is [var san] && SubjectAlternativeNames.TryReadUris(san.RawData, out var uris)
            && uris.SequenceEqual([$"spiffe://{domain}"])
            ? null
            : $"is self-signed and must have exactly one URI SAN, spiffe://{domain}";
    }

    /// <summary>For every certificate of a chain.</summary>
    public static string? CheckIssuer(X509Certificate2 certificate, DateTimeOffset now, TimeSpan minValidity)
    {
        if (BasicConstraints(certificate) is not { CertificateAuthority: true })
        {
            return "is not a CA certificate (basicConstraints must have CA:TRUE)";
        }

        if (KeyUsage(certificate)?.KeyUsages.HasFlag(X509KeyUsageFlags.KeyCertSign) == false)
        {
            return "must have the key usage keyCertSign";
        }

        DateTimeOffset from = certificate.NotBefore.ToUniversalTime(), until = certificate.NotAfter.ToUniversalTime();
        var problem = now < from ? $"is not valid before {from:u}"
            : now > until ? $"expired at {until:u}"
            : now + minValidity > until ? $"expires at {until:u}"
            : null;
        return problem is null || minValidity == TimeSpan.Zero
            ? problem
            : $"{problem}; it must be valid now and for at least {minValidity.TotalHours} more hours";
    }

    private static X509BasicConstraintsExtension? BasicConstraints(X509Certificate2 certificate) =>
        certificate.Extensions.OfType<X509BasicConstraintsExtension>().FirstOrDefault();

    private static X509KeyUsageExtension? KeyUsage(X509Certificate2 certificate) =>
        certificate.Extensions.OfType<X509KeyUsageExtension>().FirstOrDefault();
}
