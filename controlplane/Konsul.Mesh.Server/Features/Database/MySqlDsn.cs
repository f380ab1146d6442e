using System.Globalization;
using System.Text.RegularExpressions;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Hosting.Options;

namespace Konsul.Mesh.Server.Features.Database;

/// <summary>A data source name of Go's MySQL driver, which is the form of <c>connection_url</c> in Vault.</summary>
/// <param name="Url">The name without the user and the password.</param>
/// <param name="Tls">The value of the parameter <c>tls</c>; null if it is absent.</param>
internal sealed partial record MySqlDsn(string Url, string Host, ushort Port, string Database, string? Tls)
{
    private const ushort DefaultPort = 3306;

    /// <summary>Null if the name has none, or has Vault's placeholder.</summary>
    public string? Username { get; private init; }

    /// <inheritdoc cref="Username"/>
    public string? Password { get; private init; }

    public bool IsLocal => new HostPort(Host.ToLowerInvariant(), Port).IsLoopback;

    /// <exception cref="ApiException">400: it is malformed.</exception>
    public static MySqlDsn Parse(string text)
    {
        var match = Pattern().Match(text.Trim());
        var parts = match.Groups;
        var port = DefaultPort;
        if (!match.Success || (parts["port"].Success && !ushort.TryParse(parts["port"].Value, CultureInfo.InvariantCulture, out port)))
        {
            throw ApiException.BadRequest(
                "connection_url must have the form {{username}}:{{password}}@tcp(HOST[:PORT])/[DATABASE][?tls=MODE]");
        }

        var database = Uri.UnescapeDataString(parts["database"].Value);
        return new MySqlDsn(parts["url"].Value, parts["host"].Value, port, database, ReadTls(parts["query"].Value))
        {
            Username = Literal(parts["user"].Value),
            Password = Literal(parts["password"].Value),
        };
    }

    /// <summary>Leaves out the password, which a record would print.</summary>
    public override string ToString() => Url;

    private static string? Literal(string text) => text is "" or "{{username}}" or "{{password}}" ? null : text;

    private static string? ReadTls(string query)
    {
        string? tls = null;
        foreach (var parameter in query.Split('&', StringSplitOptions.RemoveEmptyEntries))
        {
            var pair = parameter.Split('=', 2);
            var alwaysHolds = pair is ["allowNativePasswords" or "multiStatements", "true"];
            if (pair is ["tls", "true" or "false" or "skip-verify" or "preferred"])
            {
                tls = pair[1];
            }
            else if (!alwaysHolds)
            {
                throw ApiException.BadRequest(
                    $"connection_url takes tls=true, false, skip-verify or preferred, not this \"{JsonValues.Shown(pair[0])}\"");
            }
        }

        return tls;
    }

    /// <summary>The password is not escaped, and may hold any character.</summary>
    [GeneratedRegex("""
        ^((?<user>[^:]*?)(:(?<password>.*))?@)?
        (?<url>tcp\(((?<host>[\w.-]+)|\[(?<host>[0-9a-fA-F:.]+)\])(:(?<port>[0-9]{1,5}))?\)
        /(?<database>[^?/@]*)(\?(?<query>[^@]*))?)\z
        """, RegexOptions.IgnorePatternWhitespace | RegexOptions.ExplicitCapture)]
    private static partial Regex Pattern();
}
