using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;

namespace Konsul.Mesh.Net;

/// <summary>
/// Makes every certificate of a CA file a trust anchor, as Go and Envoy do, so that the file may hold an issuing CA without its root. .NET
/// ends a chain only at a self-signed certificate. It still checks the signatures, dates and constraints of a chain that ends earlier.
/// </summary>
public static class TrustAnchors
{
    private const X509ChainStatusFlags NoRoot = X509ChainStatusFlags.PartialChain | X509ChainStatusFlags.UntrustedRoot;

    /// <summary>Whether the chain passes through a certificate of its custom trust store, and lacks nothing but a trusted root.</summary>
    public static bool IsAnchored(X509Chain chain)
    {
        var trusted = chain.ChainPolicy.CustomTrustStore;
        var hasOtherFault = chain.ChainStatus.Any(status => (status.Status & ~NoRoot) != 0);
        return !hasOtherFault && chain.ChainElements.Any(element => trusted.Any(anchor => AreEqual(anchor, element.Certificate)));
    }

    /// <summary>The errors that SslStream has passed to a validation callback, without the one for an anchored chain.</summary>
    public static SslPolicyErrors Remaining(X509Chain? chain, SslPolicyErrors errors)
    {
        var isExcused = errors.HasFlag(SslPolicyErrors.RemoteCertificateChainErrors) && chain is not null && IsAnchored(chain);
        return isExcused ? errors & ~SslPolicyErrors.RemoteCertificateChainErrors : errors;
    }

    /// <summary>Has a TLS client verify its server.</summary>
    /// <param name="roots">The only certificates to trust; null for the system's.</param>
    public static SslClientAuthenticationOptions Trusting(this SslClientAuthenticationOptions options, X509Certificate2Collection? roots)
    {
        options.CertificateChainPolicy = ChainPolicies.Trusting(roots);
        if (roots is not null)
        {
            options.RemoteCertificateValidationCallback = Validate;
        }

        return options;
    }

    /// <summary>Has a TLS client accept any certificate, without fetching anything that it names.</summary>
    public static SslClientAuthenticationOptions SkippingVerification(this SslClientAuthenticationOptions options)
    {
        options.CertificateChainPolicy = ChainPolicies.TrustingNothing();
        options.RemoteCertificateValidationCallback = static (_, certificate, _, _) => certificate is not null;
        return options;
    }

    /// <summary>Throws what SslStream would without a callback, because returning false loses the reason.</summary>
    private static bool Validate(object sender, X509Certificate? certificate, X509Chain? chain, SslPolicyErrors errors)
    {
        var remaining = Remaining(chain, errors);
        if (remaining == SslPolicyErrors.RemoteCertificateChainErrors && chain is not null)
        {
            var faults = chain.ChainStatus.Aggregate(X509ChainStatusFlags.NoError, (all, status) => all | status.Status);
            throw new AuthenticationException($"The remote certificate is invalid because of errors in the certificate chain: {faults}");
        }

        return remaining == SslPolicyErrors.None
            ? true
            : throw new AuthenticationException($"The remote certificate is invalid according to the validation procedure: {remaining}");
    }

    private static bool AreEqual(X509Certificate2 one, X509Certificate2 other) =>
        one.RawDataMemory.Span.SequenceEqual(other.RawDataMemory.Span);
}
