using System.Text.Json.Nodes;
using Konsul.Mesh.Jwt;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Server.Features.Keys;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Features.Login;

/// <summary>Verifies a bearer token or a password with an auth method's provider.</summary>
internal sealed class Authenticator(
    KubernetesApi kubernetes, JwksCache keys, IDataCipher cipher, TimeProvider time, ILogger<Authenticator> log)
{
    private readonly LdapVerifier _ldap = new(time, log);

    /// <returns>The identity that binding rules see, and its name for the audit log.</returns>
    /// <exception cref="LoginRefusedException">The credentials are wrong.</exception>
    /// <exception cref="FormatException">The stored configuration is not one of this version.</exception>
    /// <exception cref="KubernetesApiException">The API server gave no verdict.</exception>
    /// <exception cref="IdentityProviderException">The provider gave no verdict.</exception>
    public async Task<(JsonObject Identity, string Subject)> VerifyAsync(
        AclAuthMethod method, LoginRequest request, CancellationToken cancellation)
    {
        // An ID token alone does not show that the caller is the one who logged in.
        if (method.Type == AuthMethodTypes.Oidc)
            throw new LoginRefusedException("this auth method takes a login in a browser: use the web UI or `konsulctl login`");

        if (method.Type == AuthMethodTypes.Ldap)
        {
            var ldap = LdapConfig.Parse(method.Config);
            var bindPassword = AuthMethodSecret.BindPassword.Open(method, cipher);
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
            : await JwtVerifier.VerifyAsync(request.BearerToken, config, keys, time, cancellation);
        return (claims, JwtValidator.ReadSubject(request.BearerToken));
    }
}
