using System.CommandLine;
using System.Diagnostics.CodeAnalysis;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Konsul.Mesh.Cli;

/// <summary>How an <c>https://</c> server proves who it is, and what it is shown.</summary>
internal sealed record TlsSettings(X509Certificate2Collection? Roots, X509Certificate2? Client, bool SkipVerify)
{
    public static TlsSettings From(ParseResult parse, CliEnvironment environment)
    {
        var roots = parse.GetValue(GlobalOptions.CaCert) ?? environment.Variable("KONSUL_CACERT", "CONSUL_CACERT");
        var certificate = parse.GetValue(GlobalOptions.ClientCert) ?? environment.Variable("KONSUL_CLIENT_CERT", "CONSUL_CLIENT_CERT");
        var key = parse.GetValue(GlobalOptions.ClientKey) ?? environment.Variable("KONSUL_CLIENT_KEY", "CONSUL_CLIENT_KEY");
        if (certificate is null != key is null)
        {
            throw new CliException(CliExit.Usage, "--client-cert and --client-key must be specified together");
        }

        return new TlsSettings(
            roots is null ? null : Read(roots, () =>
            {
                var all = new X509Certificate2Collection();
                all.ImportFromPemFile(roots);
                return all.Count > 0 ? all : throw new CryptographicException("no certificate found");
            }),
            certificate is null ? null : Read(certificate, () => X509Certificate2.CreateFromPemFile(certificate, key)),
            parse.GetValue(GlobalOptions.TlsSkipVerify));
    }

    [SuppressMessage("Security", "CA5359", Justification = "Only where the user says --tls-skip-verify.")]
    public SslClientAuthenticationOptions Options()
    {
        var options = new SslClientAuthenticationOptions();
        if (Client is not null)
        {
            options.ClientCertificates = [Client];
        }

        if (SkipVerify)
        {
            options.RemoteCertificateValidationCallback = static (_, _, _, _) => true;
        }
        else if (Roots is not null)
        {
            options.CertificateChainPolicy = new X509ChainPolicy
            {
                TrustMode = X509ChainTrustMode.CustomRootTrust,
                RevocationMode = X509RevocationMode.NoCheck,
            };
            options.CertificateChainPolicy.CustomTrustStore.AddRange(Roots);
        }

        return options;
    }

    private static T Read<T>(string path, Func<T> read)
    {
        try
        {
            return read();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException)
        {
            throw new CliException(CliExit.BadFile, $"cannot use {path}: {e.Message.ReplaceLineEndings(" ")}");
        }
    }
}
