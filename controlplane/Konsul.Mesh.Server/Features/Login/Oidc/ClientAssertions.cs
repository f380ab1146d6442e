using System.Text.Json.Nodes;
using Duende.IdentityModel;
using Duende.IdentityModel.Client;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;

namespace Konsul.Mesh.Server.Features.Login.Oidc;

/// <summary>Signs the JWTs of <c>private_key_jwt</c> (OpenID Connect Core 1.0, section 9).</summary>
internal static class ClientAssertions
{
    private static readonly TimeSpan Lifetime = TimeSpan.FromMinutes(5);
    private static readonly JsonWebTokenHandler Handler = new() { SetDefaultTimesOnTokenCreation = false };

    /// <summary>Without the process-wide cache, which would go on using a key after it is disposed.</summary>
    private static readonly CryptoProviderFactory Crypto = new() { CacheSignatureProviders = false };

    /// <summary>A provider accepts each assertion once.</summary>
    public static ClientAssertion Create(string clientId, IReadOnlyList<string> audiences, string pemKey, DateTimeOffset now)
    {
        using var rsa = ClientAssertionConfig.ReadKey(pemKey);
        using var certificate = ClientAssertionConfig.FindCertificate(pemKey, rsa);

        // A certificate adds x5t, by which Entra ID and AD FS find the key. A kid would mislead the providers that assign their own.
        SecurityKey key = certificate is null ? new RsaSecurityKey(rsa) : new X509SecurityKey(certificate) { KeyId = null };
        var credentials = new SigningCredentials(key, ClientAssertionConfig.Algorithm) { CryptoProviderFactory = Crypto };
        var claims = new JsonObject
        {
            ["iss"] = clientId,
            ["sub"] = clientId,
            ["aud"] = audiences is [var only] ? only : new JsonArray([.. audiences.Select(audience => JsonValue.Create(audience))]),
            ["jti"] = CryptoRandom.CreateUniqueId(),
            ["iat"] = now.ToUnixTimeSeconds(),
            ["nbf"] = (now - JwtConfig.DefaultSkew).ToUnixTimeSeconds(),
            ["exp"] = (now + Lifetime).ToUnixTimeSeconds(),
        };
        return new ClientAssertion
        {
            Type = OidcConstants.ClientAssertionTypes.JwtBearer,
            Value = Handler.CreateToken(claims.ToJsonString(), credentials),
        };
    }
}
