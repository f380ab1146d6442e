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

    /// <param name="old">The stored settings. Only a request that names another mode weakens them.</param>
    /// <exception cref="ApiException">400: the settings are malformed or contradict each other.</exception>
    public static MySqlTls Read(VaultRequest request, MySqlDsn dsn, MySqlTls? old)
    {
        var certificateAndKey = Optional("tls_certificate_key", stored: null);
        var skipsVerification = request.Flag("tls_skip_verify");
        var verifiedBy = Optional("tls_ca", stored: null) ?? Optional("tls_server_name", stored: null);
        var defaultMode = old?.Mode ?? (dsn.IsLocal ? Preferred : Verify);
        var mode = ChooseMode(dsn.Tls, skipsVerification, hasCertificates: (verifiedBy ?? certificateAndKey) is not null, defaultMode);

        var kept = mode == Verify ? old : null;
        var roots = Optional("tls_ca", kept?.Roots);
        var serverName = Optional("tls_server_name", kept?.ServerName);
        if (mode != Verify && (roots ?? serverName) is not null)
            throw ApiException.BadRequest($"tls_ca and tls_server_name verify the server, which the TLS mode \"{mode}\" does not do");
        if (mode == Off && (skipsVerification == true || certificateAndKey is not null))
            throw ApiException.BadRequest("tls_certificate_key and tls_skip_verify need TLS, but connection_url has tls=false");

        var tls = new MySqlTls(mode, roots, certificateAndKey, serverName);
        tls.Validate();
        return tls;

        // An empty field clears the stored value.
        string? Optional(string field, string? stored) => (request.Text(field) ?? stored) is { Length: > 0 } text ? text : null;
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
        {
            var own = DisplayText.Of(certificate.GetNameInfo(X509NameType.DnsName, forIssuer: false));
            return $"its certificate is not valid for the name {name}; if \"{own}\" is the right server, set tls_server_name to that";
        }

        var roots = CaCertificates.Parse(Roots);
        using var chain = new X509Chain { ChainPolicy = ChainPolicies.Trusting(roots) };
        chain.ChainPolicy.ApplicationPolicy.Add(new Oid(ServerAuthentication));
        chain.ChainPolicy.ExtraStore.AddRange(presented?.ChainPolicy.ExtraStore ?? []);
        return chain.Build(certificate)
            ? null
            : $"its certificate is not trusted ({string.Join(", ", chain.ChainStatus.Select(status => status.Status))})";
    }

    /// <summary>What the request says outranks what it implies, and that outranks the default mode.</summary>
    private static string ChooseMode(string? urlMode, bool? skipsVerification, bool hasCertificates, string defaultMode)
    {
        if (skipsVerification == true && urlMode != Off)
            return SkipVerify;
        if (urlMode is not null)
            return urlMode;

        var stopsSkipping = skipsVerification == false && defaultMode == SkipVerify;
        return hasCertificates || stopsSkipping ? Verify : defaultMode;
    }

    private void Validate()
    {
        _ = CaCertificates.Parse(Roots);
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
