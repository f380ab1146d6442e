using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Identity;
using Org.BouncyCastle.Asn1.Sec;
using Org.BouncyCastle.Crypto.Parameters;
using Org.BouncyCastle.Security;
using Org.BouncyCastle.X509;

namespace Konsul.Mesh.Ca.Import;

/// <summary>
/// Validates an operator's CA, either a self-signed root or an intermediate with its chain, and makes it a root of the mesh.
/// </summary>
/// <remarks>
/// The organisation's root must not become a trust anchor: every other CA under it could then issue mesh identities. The anchor of an
/// imported intermediate is a new self-signed certificate with the intermediate's name, key and key identifier. One leaf therefore verifies
/// under the anchor inside the mesh and under the organisation's root outside it, and needs no further CA below the intermediate.
/// </remarks>
public static class CaImport
{
    private const int MaxPemLength = 64 * 1024;

    /// <param name="clusterId">Names the trust domain.</param>
    /// <param name="certificatesPem">The CA's certificate and its issuers in any order. Unrelated certificates are ignored.</param>
    /// <param name="keyPem">The CA's private key. Certificates next to it count as part of the chain.</param>
    /// <param name="password">Decrypts the key; empty for none.</param>
    /// <param name="now">The whole chain must be valid at this time.</param>
    /// <param name="isRenewed">An external issuer renews the CA. It must then be an intermediate, and may expire at any time.</param>
    /// <param name="names">By default those of the API.</param>
    /// <exception cref="FormatException">The input is unusable. The message never quotes the key or the password.</exception>
    public static SealedRoot Read(
        Guid clusterId, string certificatesPem, string keyPem, string password, ReadOnlySpan<byte> keyEncryptionKey, DateTimeOffset now,
        bool isRenewed = false, ImportNames? names = null)
    {
        names ??= ImportNames.Api;
        if (certificatesPem.Length > MaxPemLength || keyPem.Length > MaxPemLength)
        {
            throw new FormatException($"{names.Certificate} and {names.Key} are limited to {MaxPemLength} characters each.");
        }

        var certificateBlocks = PemBlock.ReadAll(certificatesPem, names.Certificate);
        var keyBlocks = PemBlock.ReadAll(keyPem, names.Key);
        var certificates = ReadCertificates(certificateBlocks.Concat(keyBlocks), now, names);
        var pkcs8 = Array.Empty<byte>();
        try
        {
            pkcs8 = PrivateKeyReader.ReadPkcs8(keyBlocks, password, names);
            CheckKeySpec(pkcs8, names);
            var (ca, key) = Match(certificates, pkcs8, names);
            using (key)
            {
                if (!IssuerChain.IsSelfSigned(ca))
                {
                    var minValidity = isRenewed ? TimeSpan.Zero : CaRequirements.DefaultMinValidity;
                    return ImportIntermediate(clusterId, ca, certificates, key, keyEncryptionKey, now, minValidity, names);
                }

                return isRenewed
                    ? throw IssuerChain.Invalid(names, ca, "is self-signed; it must be an intermediate CA that your root has signed")
                    : ImportRoot(clusterId, ca, key, keyEncryptionKey, now, names);
            }
        }
        catch (Exception e) when (e is CryptographicException or GeneralSecurityException)
        {
            // Extensions are decoded on first use.
            throw new FormatException($"{names.Certificate} contains a malformed certificate: {e.Message}");
        }
        finally
        {
            CryptographicOperations.ZeroMemory(pkcs8);
            certificates.ForEach(certificate => certificate.Dispose());
        }
    }

    /// <summary>Whether two roots come from the same import. An intermediate gets a new anchor each time, so its chain decides.</summary>
    public static bool IsSame(SealedRoot a, SealedRoot b) => a.Chain.IsEmpty
        ? a.Certificate.Span.SequenceEqual(b.Certificate.Span)
        : a.Chain.Length == b.Chain.Length
            && a.Chain.Zip(b.Chain).All(pair => pair.First.Span.SequenceEqual(pair.Second.Span))
            && RootDescription.FromDer(a.Certificate.Span).NotAfter == RootDescription.FromDer(b.Certificate.Span).NotAfter;

    private static SealedRoot ImportRoot(
        Guid clusterId, X509Certificate2 ca, SigningKey key, ReadOnlySpan<byte> kek, DateTimeOffset now, ImportNames names) =>
        CaRequirements.CheckRoot(ca, TrustDomain.ForCluster(clusterId), now) is { } error
            ? throw IssuerChain.Invalid(names, ca, error)
            : SealedRoot.Seal(clusterId, ca.RawData, key, [], kek);

    private static SealedRoot ImportIntermediate(
        Guid clusterId, X509Certificate2 ca, List<X509Certificate2> certificates, SigningKey key, ReadOnlySpan<byte> kek,
        DateTimeOffset now, TimeSpan minValidity, ImportNames names)
    {
        if (CaRequirements.CheckSigner(ca, now, minValidity) is { } error)
        {
            throw IssuerChain.Invalid(names, ca, error);
        }

        var path = IssuerChain.Build(ca, certificates, now, minValidity, names);
        var (subject, domain) = (CaSubject.Of(ca), TrustDomain.ForCluster(clusterId));

        // Leaves never outlive the anchor, so they never outlive any certificate of the path.
        var from = path.Select(c => c.NotBefore.ToUniversalTime()).Append((now - CertificateAuthority.MaxBackdate).UtcDateTime).Max();
        var anchor = CertificateProfiles.Authority(subject, subject, domain).Sign(key, from, path.Min(c => c.NotAfter.ToUniversalTime()));
        var root = SealedRoot.Seal(clusterId, anchor.GetEncoded(), key, [.. path[..^1].Select(c => c.RawData)], kek);

        using var authority = CertificateAuthority.Open(root, kek);
        using var sampleKey = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var sampleId = SpiffeId.ForService(domain, Names.DefaultNamespace, "dc1", "sample");
        var sample = authority.Sign(sampleKey, sampleId, LeafPolicy.Default, now).Certificate
            ?? throw IssuerChain.Invalid(names, ca, "is about to expire");
        IssuerChain.CheckLeaf(sample, path, now, names);
        return root;
    }

    /// <summary>Valid certificates first, then those that expire last: a file may hold both a certificate and its renewal.</summary>
    private static List<X509Certificate2> ReadCertificates(IEnumerable<PemBlock> blocks, DateTimeOffset now, ImportNames names)
    {
        List<X509Certificate2> certificates;
        try
        {
            certificates =
            [
                .. blocks.Where(b => b.Label is "CERTIFICATE" or "X509 CERTIFICATE" or "PKCS7")
                    .SelectMany(b => new X509CertificateParser().ReadCertificates(b.Content))
                    .OrderByDescending(c => c.IsValid(now.UtcDateTime)).ThenByDescending(c => c.NotAfter)
                    .Select(c => X509CertificateLoader.LoadCertificate(c.GetEncoded())),
            ];
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // BouncyCastle reports bad input with many unrelated exception types.
            throw new FormatException($"{names.Certificate} contains a PEM block that is not a valid X.509 certificate.");
        }

        return certificates.Count > 0 ? certificates : throw new FormatException(
            $"{names.Certificate} is not a certificate in PEM format.");
    }

    private static void CheckKeySpec(byte[] pkcs8, ImportNames names)
    {
        var key = PrivateKeyFactory.CreateKey(pkcs8);
        var problem = key switch
        {
            RsaKeyParameters { Modulus.BitLength: var bits } =>
                new KeySpec(KeySpec.Rsa, bits).IsSupported ? null : $"an RSA key of {bits} bits",
            ECKeyParameters { PublicKeyParamSet: var curve } when SecObjectIdentifiers.SecP256r1.Equals(curve)
                || SecObjectIdentifiers.SecP384r1.Equals(curve) => null,
            _ => "an EC key that is not on the named curve P-256 or P-384",
        };
        if (problem is not null)
        {
            throw new FormatException($"{names.Key} is {problem}; use {KeySpec.Supported}.");
        }
    }

    private static (X509Certificate2 Certificate, SigningKey Key) Match(
        List<X509Certificate2> certificates, byte[] pkcs8, ImportNames names)
    {
        foreach (var certificate in certificates)
        {
            try
            {
                return (certificate, SigningKey.Load(pkcs8, certificate));
            }
            catch (CryptographicException)
            {
                // Another certificate of the chain.
            }
        }

        throw new FormatException($"{names.Key} is not the key of any certificate in {names.Certificate}.");
    }
}
