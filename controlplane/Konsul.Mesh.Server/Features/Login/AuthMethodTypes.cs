using System.Text.Json.Nodes;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model.Acl;

namespace Konsul.Mesh.Server.Features.Login;

internal static class AuthMethodTypes
{
    public const string Jwt = "jwt";
    public const string Kubernetes = "kubernetes";
    public const string Ldap = AclAuthMethod.LdapType;
    public const string Oidc = AclAuthMethod.OidcType;

    /// <summary>A sample identity with every field that the method's binding rules can use.</summary>
    /// <exception cref="FormatException">The type is not known, or its configuration is wrong.</exception>
    public static JsonObject Sample(AclAuthMethod method) => method.Type switch
    {
        Jwt => JwtVerifier.Sample(JwtConfig.Parse(method.Config)),
        Kubernetes => KubernetesReview.Sample(KubernetesConfig.Parse(method.Config)),
        Ldap => LdapSample(method.Config),
        Oidc => JwtVerifier.Sample(OidcConfig.Parse(method.Config).IdToken),
        _ => throw new FormatException(
            $"unknown auth method type \"{JsonValues.Shown(method.Type)}\": expected jwt, kubernetes, ldap or oidc"),
    };

    /// <summary>How the method verifies JWTs and maps their claims; null for a method that does not.</summary>
    /// <exception cref="FormatException">The configuration is wrong.</exception>
    public static JwtConfig? JwtConfigOf(AclAuthMethod method) => method.Type switch
    {
        Jwt => JwtConfig.Parse(method.Config),
        Oidc => OidcConfig.Parse(method.Config).IdToken,
        _ => null,
    };

    private static JsonObject LdapSample(string config)
    {
        LdapConfig.Parse(config);
        return LdapVerifier.Sample();
    }
}
