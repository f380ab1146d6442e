using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Net;
using Konsul.Mesh.Server.Features.Vault;

namespace Konsul.Mesh.Server.Features.Database;

/// <summary>How a connection to MySQL is encrypted, and how each side proves who it is.</summary>
/// <param name="Mode">One of the constants, which are the values of the parameter <c>tls</c> in a data source name.</param>
/// <param name="Roots">PEM; null for the system's roots.</param>
/// <param name="CertificateAndKey">PEM; null for no client certificate.</param>
/// <param name="ServerName">The name in the server's certificate; null for the host's.</param>
internal sealed record MySqlTls(string Mode, string? Roots, string? CertificateAndKey, string? ServerName)
{
    public const string Off = "false";
    public const string Preferred = "preferred";
    public const string SkipVerify = "skip-verify";
    public const string Verify = "true";

    private const string ServerAuthentication = "1.3.6.1.5.5.7.3.1";

    /// <param name="urlMode">The mode that <c>connection_url</c> names, if any.</param>
    /// <exception cref="ApiException">400: the settings are malformed or contradict each other.</exception>
    public static MySqlTls Read(VaultRequest request, string? urlMode)
    {
        var roots = Optional("tls_ca");
        var certificateAndKey = Optional("tls_certificate_key");
        var serverName = Optional("tls_server_name");
        var skipsVerification = request.Flag("tls_skip_verify") == true;

        var mode = urlMode ?? (roots is null && certificateAndKey is null && serverName is null ? Preferred : Verify);
        if (skipsVerification && mode != Off)
            mode = SkipVerify;
        if (mode != Verify && (roots ?? serverName) is not null)
            throw ApiException.BadRequest($"tls_ca and tls_server_name verify the server, which the TLS mode \"{mode}\" does not do");
        if (mode == Off && (skipsVerification || certificateAndKey is not null))
            throw ApiException.BadRequest("tls_certificate_key and tls_skip_verify need TLS, but connection_url has tls=false");

        var tls = new MySqlTls(mode, roots, certificateAndKey, serverName);
        tls.Validate();
        return tls;

        string? Optional(string field) => request.Text(field) is { Length: > 0 } text ? text : null;
    }

    /// <summary>Leaves out the private key, which a record would print.</summary>
    public override string ToString() => Mode;

    /// <summary>The caller disposes it.</summary>
    public X509Certificate2? LoadClientCertificate() =>
        CertificateAndKey is null ? null : PemText.ReadCertificate(CertificateAndKey, CertificateAndKey);

    /// <summary>Why the server's certificate is not trusted; null if it is.</summary>
    /// <param name="presented">The handshake's chain, which holds the intermediates that the server sent.</param>
    public string? FindFault(X509Certificate2 certificate, X509Chain? presented, string host)
    {
        var name = ServerName ?? host;
        if (!certificate.MatchesHostname(name))
            return $"its certificate is not valid for the name {name}";

        using var chain = new X509Chain();
        var policy = chain.ChainPolicy;
        policy.DisableCertificateDownloads = true;
        policy.RevocationMode = X509RevocationMode.NoCheck;
        policy.ApplicationPolicy.Add(new Oid(ServerAuthentication));
        policy.ExtraStore.AddRange(presented?.ChainPolicy.ExtraStore ?? []);
        if (Roots is not null)
        {
            policy.TrustMode = X509ChainTrustMode.CustomRootTrust;
            policy.CustomTrustStore.ImportPem(Roots);
        }

        return chain.Build(certificate)
            ? null
            : $"its certificate is not trusted ({string.Join(", ", chain.ChainStatus.Select(status => status.Status))})";
    }

    private static bool HasCertificates(string pem)
    {
        var certificates = new X509Certificate2Collection();
        try
        {
            certificates.ImportPem(pem);
            return certificates.Count > 0;
        }
        catch (CryptographicException)
        {
            return false;
        }
    }

    private void Validate()
    {
        if (Roots is not null && !HasCertificates(Roots))
            throw ApiException.BadRequest("tls_ca must hold PEM certificates; with the vault CLI, write tls_ca=@FILE");
        if (ServerName is not null && Uri.CheckHostName(ServerName) == UriHostNameType.Unknown)
            throw ApiException.BadRequest("tls_server_name must be a host name or an IP address");

        try
        {
            LoadClientCertificate()?.Dispose();
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            throw ApiException.BadRequest("tls_certificate_key must hold a PEM certificate and its unencrypted private key");
        }
    }
}
