namespace Konsul.Mesh.Model.Acl;

/// <summary>Exchanges an external credential for an ACL token.</summary>
public sealed record AclAuthMethod : AclRecord
{
    public const string LdapType = "ldap";
    public const string OidcType = "oidc";

    /// <summary>Consul stores this in every auth method that has no other format for the names of its tokens.</summary>
    public const string DefaultTokenNameFormat = "${auth_method_type}-${auth_method_name}";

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
