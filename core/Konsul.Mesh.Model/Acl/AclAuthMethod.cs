namespace Konsul.Mesh.Model.Acl;

/// <summary>Exchanges an external credential for an ACL token.</summary>
public sealed record AclAuthMethod : AclRecord
{
    public const string LdapType = "ldap";
    public const string OidcType = "oidc";

    /// <summary><c>jwt</c>, <c>kubernetes</c>, <c>ldap</c> or <c>oidc</c>.</summary>
    public string Type { get; init => field = value ?? ""; } = "";

    public string DisplayName { get; init => field = value ?? ""; } = "";

    /// <summary>The lifetime of its tokens; zero means until logout.</summary>
    public TimeSpan MaxTokenTtl { get; init; }

    /// <summary><c>local</c> or <c>global</c>.</summary>
    public string TokenLocality { get; init => field = value ?? "local"; } = "local";

    /// <summary>Type-specific settings, as JSON.</summary>
    public string Config { get; init => field = value ?? "{}"; } = "{}";
}
