using System.Buffers.Text;
using System.Globalization;
using System.Text.Json;
using System.Text.RegularExpressions;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Server.Features.Vault;

namespace Konsul.Mesh.Server.Features.Database;

/// <summary>
/// The SQL templates of a MySQL role. The values of their placeholders have no quote, backslash, semicolon or wildcard, so they stay text
/// between quotes of any kind, in every SQL mode, and need no escaping.
/// </summary>
/// <param name="Revocation">Empty to drop the <see cref="Accounts"/>.</param>
internal sealed partial record RoleStatements(string[] Creation, string[] Revocation)
{
    public const string CreationField = "creation_statements";
    public const string RevocationField = "revocation_statements";

    /// <summary>Every lease holds a copy of its role.</summary>
    private const int MaxCharacters = 16 * 1024;

    /// <param name="old">The stored statements, which a request keeps unless it has others.</param>
    /// <exception cref="ApiException">400: they cannot create a user, or cannot drop it again.</exception>
    public static RoleStatements Read(VaultRequest request, RoleStatements? old)
    {
        var creation = ReadField(request, CreationField) ?? old?.Creation ?? [];
        var revocation = ReadField(request, RevocationField) ?? old?.Revocation ?? [];
        if (creation.Concat(revocation).Sum(text => text.Length) > MaxCharacters)
            throw ApiException.BadRequest($"A role's statements may have {MaxCharacters} characters in all");

        Validate(CreationField, creation, ["name", "username", "password", "expiration"]);
        if (revocation.Length > 0)
            Validate(RevocationField, revocation, ["name", "username"]);

        var statements = new RoleStatements(creation, revocation);
        return revocation.Length > 0 || statements.NamesAccounts()
            ? statements
            : throw ApiException.BadRequest($"{RevocationField} must be set, because {CreationField} has no CREATE USER to undo");
    }

    /// <summary>Replaces the placeholders of one statement.</summary>
    public static string Fill(string template, Lease lease, string password = "") =>
        Placeholder().Replace(template, match => match.Groups["name"].Value switch
        {
            "password" => password,
            "expiration" => lease.Expires.UtcDateTime.ToString("yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture),
            _ => lease.Username,
        });

    /// <summary>Only a warning, because a plugin or a client certificate may authenticate the user instead.</summary>
    public string? FindWarning() => PlaceholdersIn(Creation).Contains("password")
        ? null
        : CreationField + " does not use {{password}}, so its users do not get the issued password, and may be able to log in without one";

    /// <summary>False if only a stored procedure, for instance, knows at which hosts the user exists.</summary>
    public bool NamesAccounts() => Creation.Any(UserCreation().IsMatch);

    /// <summary>The accounts that the creation may have made, quoted for SQL. An account without a host is at <c>%</c>.</summary>
    public IEnumerable<string> Accounts(string username)
    {
        var hosts = Creation.SelectMany(text => AccountHost().Matches(text)).Select(match => match.Groups["host"].Value);
        return hosts.Append("%").Distinct(StringComparer.OrdinalIgnoreCase).Select(host => $"'{username}'@'{host}'");
    }

    private static string[]? ReadField(VaultRequest request, string field)
    {
        var statements = request.Texts(field)?.SelectMany(text => Decode(field, text));
        return statements?.Select(Trim).Where(text => text.Length > 0).ToArray();
    }

    /// <summary>Vault also takes a JSON array in a string, and either form in base64. SQL with a placeholder is neither.</summary>
    private static string[] Decode(string field, string text)
    {
        text = Trim(text);
        if (Base64.IsValid(text))
            text = Trim(FromBase64(field, text));
        if (!text.StartsWith('['))
            return [text];

        try
        {
            return [.. JsonElement.Parse(text).EnumerateArray().Select(item => item.GetString() ?? "")];
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            throw ApiException.BadRequest($"{field} starts with [ but is no JSON array of strings");
        }
    }

    private static string FromBase64(string field, string encoded)
    {
        try
        {
            return UnicodeText.Decode(Convert.FromBase64String(encoded));
        }
        catch (ConfigFileException)
        {
            throw ApiException.BadRequest($"{field} is base64, but not of UTF-8 text");
        }
    }

    /// <summary>Also removes a byte order mark, which the vault CLI sends along with the text of a file.</summary>
    private static string Trim(string text) => text.TrimStart('\uFEFF').Trim();

    private static List<string> PlaceholdersIn(string[] statements) =>
        [.. statements.SelectMany(text => Placeholder().Matches(text)).Select(match => match.Groups["name"].Value)];

    private static void Validate(string field, string[] statements, string[] known)
    {
        var used = PlaceholdersIn(statements);
        if (used.Except(known).FirstOrDefault() is { } unknown)
        {
            throw ApiException.BadRequest(
                $"{field} has the unknown placeholder \"{JsonValues.Shown(unknown)}\"; use {string.Join(", ", known)}");
        }

        if (!used.Exists(name => name is "name" or "username"))
            throw ApiException.BadRequest(field + " must have SQL that names the user as {{name}}");
    }

    [GeneratedRegex(@"\{\{\s*(?<name>[\w.]+)\s*\}\}", RegexOptions.ExplicitCapture)]
    private static partial Regex Placeholder();

    [GeneratedRegex("""\b(USER|EXISTS|TO)\s*['"`]\{\{\s*(user)?name\s*\}\}""", RegexOptions.ExplicitCapture | RegexOptions.IgnoreCase)]
    private static partial Regex UserCreation();

    [GeneratedRegex("""
        \{\{\s*(user)?name\s*\}\}['"`]\s*@\s*
        (['"`](?<host>[^'"`\\]*)['"`] | (?<host>[\w.-]+))
        """, RegexOptions.IgnorePatternWhitespace | RegexOptions.ExplicitCapture)]
    private static partial Regex AccountHost();
}
