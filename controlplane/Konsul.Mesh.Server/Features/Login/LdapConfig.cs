using System.Collections.Immutable;
using System.Text;
using System.Text.Json.Serialization;
using System.Text.RegularExpressions;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Json;

namespace Konsul.Mesh.Server.Features.Login;

/// <summary>The <c>Config</c> of an auth method of type <c>ldap</c>.</summary>
internal sealed partial class LdapConfig
{
    public const string PasswordField = "BindPassword";

    /// <summary>Tried in order.</summary>
    [JsonIgnore]
    public ImmutableArray<Uri> Urls { get; private init; } = [];

    [JsonPropertyName("URLs")]
    public ImmutableArray<string> UrlTexts
    {
        get => [.. Urls.Select(url => url.OriginalString)];
        init => Urls = [.. value.Select(ParseUrl)];
    }

    [JsonPropertyName("StartTLS")]
    public bool StartTls { get; init; }

    /// <summary>PEM; empty for the system's roots.</summary>
    [JsonPropertyName("CACert")]
    public string CaCertificate { get; init; } = "";

    /// <summary>The account that searches; empty for anonymous searches.</summary>
    [JsonPropertyName("BindDN")]
    public string BindDn { get; init; } = "";

    /// <summary>Plain text in a request, and base64 of the ciphertext once stored.</summary>
    [JsonPropertyName(PasswordField)]
    public string BindPassword { get; init; } = "";

    [JsonPropertyName("UserDN")]
    public string UserDn { get; init; } = "";

    public string UserAttribute { get; init; } = "uid";

    public string UserFilter { get; init; } = "";

    /// <summary>The base of the group search; empty to read <c>memberOf</c> instead.</summary>
    [JsonPropertyName("GroupDN")]
    public string GroupDn { get; init; } = "";

    public string GroupFilter { get; init; } = "";

    public bool NestedGroups { get; init; }

    /// <summary>For a whole login on one server.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <exception cref="FormatException">The configuration is invalid.</exception>
    public static LdapConfig Parse(string json)
    {
        try
        {
            var config = LoginJson.Default.LdapConfig.Decode(Encoding.UTF8.GetBytes(json));
            config.ValidateConnection();
            config.ValidateSearches();
            return config;
        }
        catch (DecodeException e)
        {
            throw new FormatException(e.Message, e);
        }
    }

    public static bool IsLdaps(Uri url) => url.Scheme == "ldaps";

    /// <summary>Whether both send the bind password to the same servers, equally protected.</summary>
    public bool BindsLike(LdapConfig other) =>
        Urls.SequenceEqual(other.Urls) && (StartTls, CaCertificate, BindDn) == (other.StartTls, other.CaCertificate, other.BindDn);

    private static Uri ParseUrl(string text) => Uri.TryCreate(text, UriKind.Absolute, out var url)
        && url is { Scheme: "ldap" or "ldaps", Host.Length: > 0, UserInfo: "", PathAndQuery: "" or "/", Fragment: "" }
            ? url
            : throw new FormatException("each of URLs must be ldaps://HOST[:PORT] or ldap://HOST[:PORT]");

    private void ValidateConnection()
    {
        if (Urls.IsEmpty)
            throw new FormatException("URLs is required");
        if (StartTls && Urls.All(IsLdaps))
            throw new FormatException("StartTLS applies only to ldap:// URLs");
        if (!StartTls && Urls.FirstOrDefault(url => !IsLdaps(url) && !url.IsLoopback) is { } plain)
            throw new FormatException($"{plain} would receive passwords in plain text: use ldaps:// or set StartTLS");
        if (TrustedRoots.Parse(CaCertificate, "CACert") is not null && !StartTls && !Urls.Any(IsLdaps))
            throw new FormatException("CACert requires ldaps:// or StartTLS");
        if (BindDn.Length == 0 != (BindPassword.Length == 0))
            throw new FormatException("BindDN and BindPassword must be set together");
        if ((BindDn + BindPassword + UserDn + GroupDn + UserFilter + GroupFilter).Contains('\0', StringComparison.Ordinal))
            throw new FormatException("the configuration must not contain a NUL character");
        if (Timeout <= TimeSpan.Zero || Timeout > TimeSpan.FromMinutes(1))
            throw new FormatException("Timeout must be positive and at most 1m");
    }

    private void ValidateSearches()
    {
        if (DistinguishedName.Normalize(UserDn) is null)
            throw new FormatException("UserDN must be a distinguished name, such as ou=people,dc=example,dc=com");
        if (GroupDn.Length > 0 && DistinguishedName.Normalize(GroupDn) is null)
            throw new FormatException("GroupDN must be a distinguished name, such as ou=groups,dc=example,dc=com");
        if (!AttributeName().IsMatch(UserAttribute))
            throw new FormatException("UserAttribute must be the name of an attribute, such as uid or sAMAccountName");
        if (GroupFilter.Length > 0 && GroupDn.Length == 0)
            throw new FormatException("GroupFilter requires GroupDN");
        foreach (var (name, filter) in new[] { ("UserFilter", UserFilter), ("GroupFilter", GroupFilter) })
        {
            if (filter.Length > 0 && (!Parenthesized().IsMatch(filter) || filter.Contains("{{", StringComparison.Ordinal)))
                throw new FormatException($"{name} must be an LDAP filter without placeholders, such as (objectClass=person)");
        }
    }

    [GeneratedRegex(@"^[A-Za-z][A-Za-z0-9-]*\z")]
    private static partial Regex AttributeName();

    [GeneratedRegex(@"^\((?>[^()]+|(?<open>\()|(?<-open>\)))+(?(open)(?!))\)\z")]
    private static partial Regex Parenthesized();
}
