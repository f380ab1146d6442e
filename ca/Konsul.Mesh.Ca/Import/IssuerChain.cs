using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Konsul.Mesh.Model.Identity;
using Org.BouncyCastle.Crypto.Parameters;
using ParsedCertificate = Org.BouncyCastle.X509.X509Certificate;

namespace Konsul.Mesh.Ca.Import;

/// <summary>Builds and validates the path from an imported intermediate CA to the organisation's root.</summary>
internal static class IssuerChain
{
    /// <summary>Including the root. Peers accept <see cref="SvidVerifier.MaxOtherCertificates"/> intermediates.</summary>
    private const int MaxLength = 6;

    private static readonly Oid[] LeafPurposes = [new("1.3.6.1.5.5.7.3.1"), new("1.3.6.1.5.5.7.3.2")];

    public static bool IsSelfSigned(X509Certificate2 certificate) => IsIssuedBy(certificate, certificate);

    /// <summary>The path from the CA to a self-signed root. Where several certificates fit, the first candidate wins.</summary>
    /// <exception cref="FormatException">There is no such path, or one of its certificates is unusable.</exception>
    public static List<X509Certificate2> Build(
        X509Certificate2 ca, IReadOnlyList<X509Certificate2> candidates, DateTimeOffset now, TimeSpan minValidity, ImportNames names)
    {
        List<X509Certificate2> path = [ca];
        while (path[^1] is var last && !IsSelfSigned(last))
        {
            if (path.Count == MaxLength)
            {
                throw new FormatException($"{names.Certificate}: the chain is longer than {MaxLength} certificates.");
            }

            // TLS libraries refuse to present a chain with such a signature, which would fail every handshake.
            if (Parse(last).SigAlgName.Replace("-", "", StringComparison.Ordinal) is var algorithm
                && (algorithm.StartsWith("SHA1", StringComparison.Ordinal) || algorithm.StartsWith("MD", StringComparison.Ordinal)))
            {
                throw Invalid(names, last, $"has a weak signature ({algorithm}); SHA-256 or stronger is required");
            }

            var issuer = candidates.Except(path).Where(c => IsIssuedBy(last, c))
                .OrderBy(c => CaRequirements.CheckIssuer(c, now, minValidity) is not null).ThenByDescending(IsSelfSigned).FirstOrDefault()
                ?? throw new FormatException(
                    $"{names.Certificate}: the chain is incomplete: "
                    + $"no certificate \"{last.Issuer}\" that signed \"{last.Subject}\" was given. "
                    + "Include every issuer up to and including the root.");
            if ((CaRequirements.CheckIssuer(issuer, now, minValidity) ?? CheckKeyStrength(issuer)) is { } error)
            {
                throw Invalid(names, issuer, error);
            }

            path.Add(issuer);
        }

        return path;
    }

    /// <summary>
    /// Validates a sample leaf as a client that trusts only the organisation's root would, with all constraints of the path.
    /// </summary>
    /// <exception cref="FormatException">The path does not permit the mesh's leaves.</exception>
    public static void CheckLeaf(IssuedCertificate sample, List<X509Certificate2> path, DateTimeOffset now, ImportNames names)
    {
        using var leaf = X509CertificateLoader.LoadCertificate(sample.Leaf.Span);
        using var chain = new X509Chain();
        var policy = chain.ChainPolicy;
        policy.TrustMode = X509ChainTrustMode.CustomRootTrust;
        policy.DisableCertificateDownloads = true;
        policy.RevocationMode = X509RevocationMode.NoCheck;
        policy.VerificationTime = now.UtcDateTime;
        policy.VerificationTimeIgnored = false;
        policy.CustomTrustStore.Add(path[^1]);
        policy.ExtraStore.AddRange(path[..^1].ToArray());
        Array.ForEach(LeafPurposes, purpose => policy.ApplicationPolicy.Add(purpose));
        if (!chain.Build(leaf))
        {
            var reasons = chain.ChainStatus.Select(status => Explain(status, sample.Id.TrustDomain)).Distinct();
            throw new FormatException(
                $"{names.Certificate}: leaves would not verify against \"{path[^1].Subject}\": {string.Join("; ", reasons)}.");
        }
    }

    public static FormatException Invalid(ImportNames names, X509Certificate2 certificate, string error) =>
        new($"{names.Certificate}: \"{certificate.Subject}\" {error}.");

    private static string Explain(X509ChainStatus status, TrustDomain domain) => status.Status switch
    {
        X509ChainStatusFlags.HasNotPermittedNameConstraint or X509ChainStatusFlags.HasExcludedNameConstraint =>
            $"the name constraints must permit URIs with the host {domain}",
        X509ChainStatusFlags.NotValidForUsage => "the extended key usage must allow both serverAuth and clientAuth",
        X509ChainStatusFlags.InvalidBasicConstraints => "an issuer's path length constraint is exceeded",
        X509ChainStatusFlags.NotSignatureValid => "a signature in the chain is invalid",
        _ => status.StatusInformation.Trim(),
    };

    private static string? CheckKeyStrength(X509Certificate2 certificate)
    {
        try
        {
            return Parse(certificate).GetPublicKey() switch
            {
                RsaKeyParameters { Modulus.BitLength: < 2048 and var bits } => $"has a weak key (RSA, {bits} bits)",
                ECPublicKeyParameters { Parameters.Curve.FieldSize: < 256 and var bits } => $"has a weak key (EC, {bits} bits)",
                DsaPublicKeyParameters => "has a weak key (DSA)",
                _ => null,
            };
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // BouncyCastle reports bad input with many unrelated exception types.
            return "has a malformed or unsupported public key";
        }
    }

    /// <summary>By name and key identifier. <see cref="CheckLeaf"/> verifies the signatures, with the library that peers use.</summary>
    private static bool IsIssuedBy(X509Certificate2 certificate, X509Certificate2 issuer)
    {
        var wanted = certificate.Extensions.OfType<X509AuthorityKeyIdentifierExtension>().FirstOrDefault()?.KeyIdentifier;
        var keyId = CertificateText.KeyId(issuer);
        return Parse(certificate).IssuerDN.Equivalent(Parse(issuer).SubjectDN, inOrder: true)
            && (wanted is null || keyId.Length == 0 || CertificateText.Hex(wanted.Value.Span) == keyId);
    }

    private static ParsedCertificate Parse(X509Certificate2 certificate) => new(certificate.RawData);
}
