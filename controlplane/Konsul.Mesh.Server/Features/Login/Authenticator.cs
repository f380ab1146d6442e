using System.Text;
using System.Text.Json.Nodes;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Jwt;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Model.Versioning;
using Konsul.Mesh.Server.Features.Keys;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Features.Login;

/// <summary>Verifies credentials with an auth method's provider, and prepares methods for that.</summary>
internal sealed class Authenticator(
    KubernetesApi kubernetes, IDataCipher cipher, FeatureGate gate, TimeProvider time, ILogger<Authenticator> log)
{
    /// <summary>Groups are read only at login, so an LDAP token must expire.</summary>
    private static readonly TimeSpan DefaultLdapTtl = TimeSpan.FromHours(1);

    private readonly JwksCache _keys = new(time, log);
    private readonly LdapVerifier _ldap = new(time, log);

    /// <returns>The identity that binding rules see, and its name for the audit log.</returns>
    /// <exception cref="LoginRefusedException">The credentials are wrong.</exception>
    /// <exception cref="FormatException">The stored configuration is not one of this version.</exception>
    /// <exception cref="KubernetesApiException">The API server gave no verdict.</exception>
    /// <exception cref="IdentityProviderException">The provider gave no verdict.</exception>
    public async Task<(JsonObject Identity, string Subject)> VerifyAsync(
        AclAuthMethod method, LoginRequest request, CancellationToken cancellation)
    {
        if (method.Type == AuthMethodTypes.Ldap)
        {
            var ldap = LdapConfig.Parse(method.Config);
            var bindPassword = ldap.BindPassword.Length == 0
                ? ""
                : Encoding.UTF8.GetString(cipher.Decrypt(Convert.FromBase64String(ldap.BindPassword), CipherContext(method)));
            var user = await _ldap.VerifyAsync(ldap, bindPassword, request.Username, request.Password, cancellation);
            return (user, $"{user["user"]!["name"]}");
        }

        if (request.Username.Length + request.Password.Length > 0)
            throw new LoginRefusedException("this auth method takes a bearer token, not a username and password");
        if (method.Type == AuthMethodTypes.Kubernetes)
        {
            var review = new KubernetesReview(KubernetesConfig.Parse(method.Config), kubernetes);
            var account = await review.VerifyAsync(request.BearerToken, cancellation);
            return (account, $"{account["serviceaccount"]!["namespace"]}/{account["serviceaccount"]!["name"]}");
        }

        var config = JwtConfig.Parse(method.Config);
        var claims = config.Remote is null
            ? JwtVerifier.Verify(request.BearerToken, config, time.GetUtcNow())
            : await JwtVerifier.VerifyAsync(request.BearerToken, config, _keys, time, cancellation);
        return (claims, JwtValidator.ReadSubject(request.BearerToken));
    }

    /// <summary>
    /// The method as it is to be stored. A 0.1.0 server stores any type and configuration, but would deny the logins of LDAP methods
    /// and remote keys, so those wait for the upgrade.
    /// </summary>
    /// <exception cref="FormatException">The configuration is invalid.</exception>
    /// <exception cref="IdentityProviderException">OIDC discovery fails, or libldap is missing.</exception>
    public async Task<AclAuthMethod> PrepareAsync(AclAuthMethod method, AclAuthMethod? old, CancellationToken cancellation)
    {
        if (method.Type == AuthMethodTypes.Ldap)
        {
            await gate.RequireAsync(ServerFeatures.LoginMethods, cancellation);
            return await PrepareLdapAsync(method, old, cancellation);
        }

        if (method.Type == AuthMethodTypes.Jwt && JwtConfig.Parse(method.Config) is { Remote: { } remote } config)
        {
            await gate.RequireAsync(ServerFeatures.LoginMethods, cancellation);
            if (remote.IsDiscovery && (old is null || JwtConfig.Parse(old.Config) is var before
                && (before.Remote, before.Rules.Issuer) != (remote, config.Rules.Issuer)))
            {
                config.RequirementsFor(await RemoteKeys.FetchAsync(remote, time));
            }
        }

        return method;
    }

    private static string CipherContext(AclAuthMethod method) => $"auth-method/{method.Id}/bind-password";

    private async Task<AclAuthMethod> PrepareLdapAsync(AclAuthMethod method, AclAuthMethod? old, CancellationToken cancellation)
    {
        var config = LdapConfig.Parse(method.Config);
        LdapSession.RequireLibrary(config);
        method = method with { MaxTokenTtl = method.MaxTokenTtl > TimeSpan.Zero ? method.MaxTokenTtl : DefaultLdapTtl };
        if (config.BindPassword.Length == 0)
            return method;

        string stored;
        if (config.BindPassword == AuthMethodResponse.Hidden)
        {
            // Otherwise an update could have the password sent to a server of the writer's choice.
            stored = old is not null && LdapConfig.Parse(old.Config) is var before && before.BindsLike(config)
                ? before.BindPassword
                : throw new FormatException("BindPassword must be given again when URLs, StartTLS, CACert or BindDN change");
        }
        else
        {
            stored = Convert.ToBase64String(await cipher
                .EncryptAsync(Encoding.UTF8.GetBytes(config.BindPassword), CipherContext(method), cancellation));
        }

        var json = JsonNode.Parse(method.Config)!.AsObject();
        AuthMethodResponse.Replace(json, LdapConfig.PasswordField, stored);
        return method with { Config = json.ToJsonString() };
    }
}
