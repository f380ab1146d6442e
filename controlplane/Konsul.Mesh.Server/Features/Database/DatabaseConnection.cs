using System.Text.Json.Serialization;
using System.Text.RegularExpressions;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Hosting.Options;
using Npgsql;

namespace Konsul.Mesh.Server.Features.Database;

/// <summary>A database and the user that manages credentials in it. Stored encrypted.</summary>
/// <param name="Url">A libpq connection URL or a <see cref="MySqlDsn"/>, without the user and the password.</param>
internal sealed partial record DatabaseConnection(string Url, string Username, string Password)
{
    private const int TimeoutSeconds = 10;

    /// <summary>Null for PostgreSQL.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public MySqlSettings? MySql { get; init; }

    /// <summary>PEM; null for MySQL, and for the system's roots or <c>sslrootcert</c>.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? PostgresRoots { get; init; }

    private NpgsqlConnectionStringBuilder PostgresSettings => new(ToPostgresConnectionString());

    private bool NamesSslMode => Match(Url).Groups["query"].Value.Split('&').Any(p => p.StartsWith("sslmode=", StringComparison.Ordinal));

    /// <summary>Reads a connection to PostgreSQL. The URL may hold the user and the password, or Vault's placeholders for them.</summary>
    /// <exception cref="ApiException">400: something is missing or malformed.</exception>
    public static DatabaseConnection ParsePostgres(string url, string? username, string? password)
    {
        var parts = Match(url).Groups;
        string? Own(string name) => parts[name].Value is { Length: > 0 } text && !text.StartsWith("{{", StringComparison.Ordinal)
            ? Uri.UnescapeDataString(text)
            : null;
        var connection = new DatabaseConnection(
            $"postgresql://{parts["rest"].Value}", Own("user") ?? username ?? "", Own("password") ?? password ?? "");

        // Npgsql would otherwise use the server process's own PGUSER and .pgpass.
        if (connection.Username.Length == 0 || connection.Password.Length == 0)
            throw ApiException.BadRequest("The fields \"username\" and \"password\" must be set");
        _ = connection.ToPostgresConnectionString();
        return connection;
    }

    public DatabaseTrust FindTrust()
    {
        if (MySql is { Tls.Mode: var mode })
        {
            var dsn = MySqlDsn.Parse(Url);
            return TrustOf(mode == MySqlTls.Verify, dsn.IsLocal, isChosen: mode != MySqlTls.Preferred || dsn.Tls is not null);
        }

        var hosts = Match(Url).Groups["host"].Captures;
        var isLocal = hosts.All(host => new HostPort(host.Value.Trim('[', ']').ToLowerInvariant(), 0).IsLoopback);
        return TrustOf(PostgresSettings.SslMode is SslMode.VerifyFull or SslMode.VerifyCA, isLocal, NamesSslMode);
    }

    /// <summary>
    /// Has a connection to PostgreSQL on another machine verify it, unless the URL names a mode. The mode is written into the URL, where
    /// the servers of earlier releases obey it too.
    /// </summary>
    /// <param name="replaced">If it reached the same hosts unverified, so does this one: a new password must not break it.</param>
    public DatabaseConnection VerifyingByDefault(DatabaseConnection? replaced)
    {
        var staysUnverified = replaced is { MySql: null } && replaced.FindTrust() == DatabaseTrust.Unverified
            && replaced.PostgresSettings.Host == PostgresSettings.Host;
        if (FindTrust() != DatabaseTrust.Unverified || staysUnverified)
        {
            return this;
        }

        var url = Url.TrimEnd('?', '&');
        var separator = url.Contains('?', StringComparison.Ordinal) ? '&' : '?';
        return this with { Url = $"{url}{separator}sslmode=verify-full" };
    }

    /// <summary>The URL must ask for verification itself, so that a later write that forgets the roots does not switch it off.</summary>
    /// <exception cref="ApiException">400: the roots are malformed, or the URL would not use them.</exception>
    public DatabaseConnection WithPostgresRoots(string pem)
    {
        var settings = PostgresSettings;
        if (settings.SslMode is not (SslMode.VerifyFull or SslMode.VerifyCA))
            throw ApiException.BadRequest($"{CaCertificates.Field} needs sslmode=verify-full or sslmode=verify-ca in connection_url");
        if (settings.RootCertificate is not null)
            throw ApiException.BadRequest($"{CaCertificates.Field} and sslrootcert exclude each other");

        // Encoded anew, so that a private key in the same text is neither stored nor shown.
        return this with { PostgresRoots = CaCertificates.Parse(pem)!.ExportCertificatePems() };
    }

    public override string ToString() => Url;

    public string ToPostgresConnectionString()
    {
        var parts = Match(Url).Groups;
        var builder = new NpgsqlConnectionStringBuilder
        {
            Host = parts["hosts"].Value,
            Database = Uri.UnescapeDataString(parts["database"].Value),
            Username = Username,
            Password = Password,
            ApplicationName = "konsul-server",
            Pooling = false,
            GssEncryptionMode = GssEncryptionMode.Disable,
            Timeout = TimeoutSeconds,
            CommandTimeout = TimeoutSeconds,
        };

        // Roles can be changed on the primary only.
        if (builder.Host.Contains(',', StringComparison.Ordinal))
            (builder.TargetSessionAttributes, builder.HostRecheckSeconds) = ("read-write", 0);
        foreach (var pair in parts["query"].Value.Split('&', StringSplitOptions.RemoveEmptyEntries).Select(text => text.Split('=', 2)))
        {
            if (pair is ["sslmode", "disable" or "allow" or "prefer" or "require" or "verify-ca" or "verify-full"])
                builder.SslMode = Enum.Parse<SslMode>(pair[1].Replace("-", "", StringComparison.Ordinal), ignoreCase: true);
            else if (pair is ["sslrootcert", var file])
                builder.RootCertificate = Uri.UnescapeDataString(file);
            else
                throw ApiException.BadRequest($"connection_url takes a valid sslmode and sslrootcert, not \"{JsonValues.Shown(pair[0])}\"");
        }

        return builder.ConnectionString;
    }

    private static DatabaseTrust TrustOf(bool isVerified, bool isLocal, bool isChosen) => (isVerified, isLocal, isChosen) switch
    {
        (true, _, _) => DatabaseTrust.Verified,
        (_, true, _) => DatabaseTrust.Local,
        (_, _, true) => DatabaseTrust.Waived,
        _ => DatabaseTrust.Unverified,
    };

    private static Match Match(string url) => UrlPattern().Match(url) is { Success: true } match ? match : throw ApiException.BadRequest(
        "connection_url must have the form postgresql://HOST[:PORT][,HOST[:PORT]...]/DATABASE[?sslmode=MODE]");

    [GeneratedRegex("""
        ^postgres(ql)?://((?<user>[^:@/]*)(:(?<password>[^@/]*))?@)?
        (?<rest>(?<hosts>(?<host>[\w.-]+|\[[0-9a-fA-F:.]+\])(:\d{1,5})?(,(?<host>[\w.-]+|\[[0-9a-fA-F:.]+\])(:\d{1,5})?)*)
        /(?<database>[^?/@]+)(\?(?<query>.*))?)\z
        """, RegexOptions.IgnorePatternWhitespace | RegexOptions.ExplicitCapture)]
    private static partial Regex UrlPattern();
}
