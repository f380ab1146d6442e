using System.Security.Cryptography.X509Certificates;

namespace Konsul.Mesh.Ca.Rotation;

/// <summary>The validity of an intermediate CA that an external issuer renews, and the rule for replacing it.</summary>
/// <param name="NotBefore">Of the intermediate's own certificate.</param>
/// <param name="NotAfter">The earliest expiry in its chain.</param>
/// <param name="ParentKeyId">The key identifier of the CA that signed it; empty if it names none.</param>
public sealed record IssuerTerm(DateTimeOffset NotBefore, DateTimeOffset NotAfter, string ParentKeyId)
{
    /// <summary>From when its successor is late: cert-manager renews with a third of the lifetime left, and this is a fifth.</summary>
    public DateTimeOffset OverdueAt => NotAfter - ((NotAfter - NotBefore) * RotationPolicy.ShareLeft);

    /// <param name="anchor">The root in the trust bundle.</param>
    /// <param name="sealedKey">Its <see cref="SealedRoot.Key"/>.</param>
    /// <returns>Null if that root stands for no intermediate.</returns>
    public static IssuerTerm? Of(ReadOnlyMemory<byte> anchor, ReadOnlyMemory<byte> sealedKey)
    {
        if (SealedRoot.ChainOf(sealedKey) is not [var der, ..])
        {
            return null;
        }

        using var intermediate = X509CertificateLoader.LoadCertificate(der.Span);
        var parent = intermediate.Extensions.OfType<X509AuthorityKeyIdentifierExtension>().FirstOrDefault()?.KeyIdentifier;
        return new IssuerTerm(
            intermediate.NotBefore.ToUniversalTime(),
            RootDescription.FromDer(anchor.Span).NotAfter,
            parent is { } keyId ? CertificateText.Hex(keyId.Span) : "");
    }

    /// <summary>
    /// Why this intermediate must not replace the active CA, as a predicate; null if it may. One that lasts longer always may. One that
    /// does not must be the newer of the two, because a server can have outdated files, and must have a fifth of its lifetime left.
    /// </summary>
    /// <param name="active">Null for a root that is no intermediate.</param>
    public string? WhyNotReplace(IssuerTerm? active, DateTimeOffset now)
    {
        if (NotAfter > active?.NotAfter)
        {
            return null;
        }

        if (NotBefore < active?.NotBefore)
        {
            return "is older than the active one";
        }

        return now >= OverdueAt ? $"expires at {NotAfter:u}, which is too soon to replace the active CA" : null;
    }
}
