using System.Globalization;
using System.IO.Enumeration;
using System.Text.Json.Nodes;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Server.Features.Vault;

namespace Konsul.Mesh.Server.Features.Database;

/// <summary>What a connection to MySQL or MariaDB has besides its address and its user. It is stored encrypted.</summary>
/// <param name="AllowedRoles">Patterns with <c>*</c>; null allows every role.</param>
/// <param name="MaxIdleConnections">Always met, as is <paramref name="MaxConnectionLifetime"/>: no connection is kept or reused.</param>
internal sealed record MySqlSettings(
    string Plugin, string[]? AllowedRoles, MySqlTls Tls, int MaxOpenConnections, int MaxIdleConnections, TimeSpan MaxConnectionLifetime)
{
    /// <summary>Vault's default.</summary>
    private const int DefaultMaxOpenConnections = 4;

    /// <summary>Vault's names. There they differ only in the length of usernames.</summary>
    public static string[] Plugins { get; } =
        ["mysql-database-plugin", "mysql-aurora-database-plugin", "mysql-rds-database-plugin", "mysql-legacy-database-plugin"];

    public static string[] Fields { get; } =
    [
        "allowed_roles", "max_open_connections", "max_idle_connections", "max_connection_lifetime",
        "tls_ca", "tls_certificate_key", "tls_server_name", "tls_skip_verify",
    ];

    /// <summary>
    /// A setting that the request lacks keeps its stored value, so that a change of the password loses no protection. The credentials are
    /// never kept: someone who does not know them could otherwise have them sent to another address. A TLS mode that does not verify is
    /// kept only for the same host.
    /// </summary>
    /// <param name="givenPassword">The request's field.</param>
    /// <exception cref="ApiException">400: something is missing or malformed.</exception>
    public static DatabaseConnection ReadConnection(VaultRequest request, string plugin, string? givenPassword, DatabaseConnection? stored)
    {
        var old = stored?.MySql;
        var dsn = MySqlDsn.Parse(request.Required("connection_url"));
        var isSameHost = old is not null && MySqlDsn.Parse(stored!.Url).Host == dsn.Host;
        var tls = MySqlTls.Read(request, dsn, isSameHost || old?.Tls.Mode == MySqlTls.Verify ? old?.Tls : null);
        var username = dsn.Username ?? request.Text("username") ?? "";
        var password = dsn.Password ?? givenPassword ?? "";
        if (username.Length == 0 || (password.Length == 0 && tls.CertificateAndKey is null))
            throw ApiException.BadRequest("The fields \"username\" and \"password\" must be set");

        // Vault takes a negative number here, for none.
        var maxIdle = old?.MaxIdleConnections ?? 0;
        if (request.Text("max_idle_connections") is { } text && !int.TryParse(text, CultureInfo.InvariantCulture, out maxIdle))
            throw ApiException.BadRequest("The field \"max_idle_connections\" must be a whole number");

        var maxOpen = request.Number("max_open_connections") ?? old?.MaxOpenConnections ?? 0;
        var lifetime = request.Duration("max_connection_lifetime") ?? old?.MaxConnectionLifetime ?? TimeSpan.Zero;
        var allowedRoles = request.List("allowed_roles") ?? old?.AllowedRoles;
        return new DatabaseConnection(dsn.Url, username, password)
        {
            MySql = new MySqlSettings(plugin, allowedRoles, tls, maxOpen > 0 ? maxOpen : DefaultMaxOpenConnections, maxIdle, lifetime),
        };
    }

    public bool Allows(string role) =>
        AllowedRoles is null || AllowedRoles.Any(pattern => FileSystemName.MatchesSimpleExpression(pattern, role, ignoreCase: false));

    /// <summary>As Vault shows a connection, without the password and the private key.</summary>
    public JsonObject Show(DatabaseConnection connection) => new()
    {
        ["plugin_name"] = Plugin,
        ["allowed_roles"] = VaultApi.Strings(AllowedRoles ?? ["*"]),
        ["connection_details"] = new JsonObject
        {
            ["connection_url"] = "{{username}}:{{password}}@" + connection.Url,
            ["username"] = connection.Username,
            ["max_open_connections"] = MaxOpenConnections,
            ["max_idle_connections"] = MaxIdleConnections,
            ["max_connection_lifetime"] = (long)MaxConnectionLifetime.TotalSeconds,
            ["tls_ca"] = Tls.Roots ?? "",
            ["tls_server_name"] = Tls.ServerName ?? "",
            ["tls_skip_verify"] = Tls.Mode == MySqlTls.SkipVerify,
        },
    };
}
