using System.CommandLine;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Cli;

/// <summary>Server verification and client certificate settings for <c>https://</c> addresses.</summary>
internal sealed record TlsSettings(
    X509Certificate2Collection? Roots, SslStreamCertificateContext? Client, string? ServerName, bool SkipVerify)
{
    public static TlsSettings From(ParseResult parse, CliEnvironment environment) => Load(
        "--",
        parse.GetValue(GlobalOptions.CaCert) ?? environment.Variable("KONSUL_CACERT", "CONSUL_CACERT"),
        parse.GetValue(GlobalOptions.CaPath) ?? environment.Variable("KONSUL_CAPATH", "CONSUL_CAPATH"),
        parse.GetValue(GlobalOptions.ClientCert) ?? environment.Variable("KONSUL_CLIENT_CERT", "CONSUL_CLIENT_CERT"),
        parse.GetValue(GlobalOptions.ClientKey) ?? environment.Variable("KONSUL_CLIENT_KEY", "CONSUL_CLIENT_KEY"),
        parse.GetValue(GlobalOptions.TlsServerName) ?? environment.Variable("KONSUL_TLS_SERVER_NAME", "CONSUL_TLS_SERVER_NAME"),
        parse.GetValue(GlobalOptions.TlsSkipVerify) || environment.Switch("CONSUL_HTTP_SSL_VERIFY") == false);

    /// <summary>Reads the files. <paramref name="prefix"/> is how the names of the options begin, for error messages.</summary>
    public static TlsSettings Load(
        string prefix, string? caFile, string? caPath, string? certificate, string? key, string? serverName, bool skipVerify)
    {
        if (certificate is null != key is null)
        {
            throw new CliException(CliExit.Usage, $"{prefix}client-cert and {prefix}client-key must be specified together");
        }

        if (serverName is not null && Uri.CheckHostName(serverName) is not (UriHostNameType.Dns or UriHostNameType.IPv4))
        {
            throw new CliException(CliExit.Usage, $"{prefix}tls-server-name must be a host name, got \"{serverName}\"");
        }

        X509Certificate2Collection roots =
        [
            .. caFile is null ? [] : Read(caFile, () => Certificates(caFile)),
            .. caPath is null ? [] : Read(caPath, () => Certificates(Directory.GetFiles(caPath, "*", SearchOption.AllDirectories))),
        ];

        // The certificates after the first are intermediates, which the server needs to build the chain.
        var client = certificate is null ? null : Read(certificate, () => TlsCertificate.CreateContext(
            PemText.ReadCertificateFile(certificate, key), [.. Certificates(certificate).Skip(1)]));
        return new TlsSettings(roots.Count > 0 ? roots : null, client, serverName, skipVerify);
    }

    public SslClientAuthenticationOptions Options()
    {
        var options = new SslClientAuthenticationOptions { ClientCertificateContext = Client };
        return SkipVerify ? options.SkippingVerification() : options.Trusting(Roots);
    }

    private static X509Certificate2Collection Certificates(params string[] files)
    {
        var all = new X509Certificate2Collection();
        foreach (var file in files)
        {
            all.ImportPemFile(file);
        }

        return all.Count > 0 ? all : throw new CryptographicException("no certificate found");
    }

    private static T Read<T>(string path, Func<T> read)
    {
        try
        {
            return read();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException or ArgumentException)
        {
            throw new CliException(CliExit.BadFile, $"cannot use {path}: {e.Message.ReplaceLineEndings(" ")}");
        }
    }
}
