using System.Buffers.Text;
using System.Text.Json;
using Konsul.Mesh.Model.Authorization;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;

namespace Konsul.Mesh.Jwt;

/// <summary>Validates signed JWTs (RFC 7519).</summary>
public static class JwtValidator
{
    /// <summary>In characters.</summary>
    public const int MaxLength = 64 * 1024;

    private const string Malformed = "the token is not a signed JWT";
    private const string BadSignature = "the JWT is not signed by a trusted key";

    private static readonly JsonWebTokenHandler Handler = new();

    /// <summary>Without the process-wide cache, which would hold on to keys that were rotated out.</summary>
    private static readonly CryptoProviderFactory Crypto = new() { CacheSignatureProviders = false };

    public static JwtResult Validate(string text, JwtKeySet keys, JwtRequirements requirements, DateTimeOffset now)
    {
        ArgumentNullException.ThrowIfNull(keys);
        ArgumentNullException.ThrowIfNull(requirements);
        if (Read(text) is not { } jwt)
            return new JwtResult(null, Malformed);

        // No critical extension is implemented (RFC 7515 section 4.1.11).
        if (jwt.TryGetHeaderValue<object>("crit", out _))
            return new JwtResult(null, "the JWT has an unsupported critical header");

        var (algorithm, keyId) = (jwt.Alg ?? "", jwt.Kid ?? "");
        var allowed = requirements.Algorithms.IsEmpty || requirements.Algorithms.Contains(algorithm);
        var candidates = allowed ? keys.Match(algorithm, keyId) : [];

        // The library's own check of the lifetime reads the system clock.
        var lifetime = new JwtLifetime(jwt.ValidFrom, jwt.ValidTo);
        var error = candidates.Length == 0
            ? BadSignature
            : Verify(jwt, candidates, requirements) ?? lifetime.Check(now, requirements.ClockSkew);
        if (error is not null)
            return new JwtResult(null, error, error == BadSignature && keyId.Length > 0 && !keys.Contains(keyId));

        try
        {
            var claims = JsonElement.Parse(Base64Url.DecodeFromChars(jwt.EncodedPayload));
            return new JwtResult(new VerifiedJwt(claims, jwt.EncodedPayload, jwt.ValidTo)) { Lifetime = lifetime };
        }
        catch (Exception e) when (e is FormatException or JsonException)
        {
            // The library is more lenient than the claim lookup, for instance about the base64 alphabet.
            return new JwtResult(null, Malformed);
        }
    }

    /// <summary>The <c>iss</c> claim of a token that has not been validated; null if it has none or is malformed.</summary>
    public static string? ReadIssuer(string text) => Read(text) is { Issuer: { Length: > 0 } issuer } ? issuer : null;

    /// <summary>The <c>sub</c> claim, without validation; empty if the token has none or is malformed.</summary>
    public static string ReadSubject(string text) => Read(text)?.Subject ?? "";

    private static JsonWebToken? Read(string text)
    {
        if (text.Length > MaxLength || text.AsSpan().Count('.') != 2)
            return null;
        try
        {
            var jwt = new JsonWebToken(text);

            // These are decoded on first use, and throw for a value of the wrong type.
            _ = (jwt.Alg, jwt.Kid, jwt.Issuer, jwt.ValidFrom, jwt.ValidTo);
            return jwt;
        }
        catch (Exception e) when (e is ArgumentException or FormatException or JsonException or InvalidOperationException
            or OverflowException)
        {
            return null;
        }
    }

    private static string? Verify(JsonWebToken jwt, SecurityKey[] keys, JwtRequirements requirements)
    {
        var parameters = new TokenValidationParameters
        {
            CryptoProviderFactory = Crypto,
            IssuerSigningKeyResolver = (_, _, _, _) => keys,
            ValidateIssuer = requirements.Issuer.Length > 0,
            ValidIssuer = requirements.Issuer,
            ValidateAudience = !requirements.Audiences.IsEmpty,
            ValidAudiences = requirements.Audiences,
            IgnoreTrailingSlashWhenValidatingAudience = false,
            ValidateLifetime = false,
            RequireExpirationTime = false,
        };

        // Completes synchronously: there is no configuration manager to wait for.
        var result = Handler.ValidateTokenAsync(jwt, parameters).GetAwaiter().GetResult();
        return result.IsValid ? null : result.Exception switch
        {
            SecurityTokenInvalidIssuerException => "the JWT has the wrong issuer",
            SecurityTokenInvalidAudienceException => "the JWT is for another audience",
            _ => BadSignature,
        };
    }
}
