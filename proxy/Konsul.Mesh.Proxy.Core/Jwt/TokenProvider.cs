using Konsul.Mesh.Jwt;
using Konsul.Mesh.Model.Authorization;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Proxy.Core.ClientState;

namespace Konsul.Mesh.Proxy.Core.Jwt;

/// <summary>Validates the JWTs of one provider and caches the valid ones.</summary>
internal sealed class TokenProvider
{
    private const int DefaultSkewSeconds = 30;
    private const int DefaultCacheSize = 16_000;

    private readonly JwtRequirements _requirements;

    /// <param name="cacheRoom">The tokens that all providers together may cache.</param>
    public TokenProvider(JwtProvider config, JwksSource keys, SharedAllowance cacheRoom)
    {
        var skew = TimeSpan.FromSeconds(config.ClockSkewSeconds > 0 ? config.ClockSkewSeconds : DefaultSkewSeconds);
        _requirements = new JwtRequirements { Issuer = config.Issuer, Audiences = config.RequiredAudiences(), ClockSkew = skew };
        Config = config;
        Source = keys;
        Places = JwtLocations.Of(config);
        Cache = new TokenCache(config.CacheConfig?.Size ?? DefaultCacheSize, skew, cacheRoom.Open());
    }

    public JwtProvider Config { get; }

    public JwksSource Source { get; }

    public IReadOnlyList<JwtLocation> Places { get; }

    public TokenCache Cache { get; }

    /// <summary>Whether a token names another issuer.</summary>
    public bool IsForeign(string text) => Config.Issuer.Length > 0 && JwtValidator.ReadIssuer(text) is { } iss && iss != Config.Issuer;

    /// <returns>Null unless the token was verified with the current keys and is valid at this time.</returns>
    public VerifiedJwt? FindCached(string text, DateTimeOffset now)
    {
        if (Source.Keys is not { } keys || DigestOf(text) is not { } digest || Cache.Find(digest, keys, now) is not { } lifetime)
        {
            return null;
        }

        var payload = text[(text.IndexOf('.') + 1)..text.LastIndexOf('.')];
        return new VerifiedJwt(payload, lifetime.Expires);
    }

    /// <summary>Verifies a token that <see cref="FindCached"/> does not know, and caches it if it is valid.</summary>
    public JwtResult Validate(string text, DateTimeOffset now)
    {
        if (Source.Keys is not { } keys)
        {
            return new JwtResult(null, "the provider's JWKS is not available");
        }

        var result = JwtValidator.Validate(text, keys, _requirements, now);
        if (result.HasUnknownKeyId)
        {
            Source.RequestRefresh();
        }

        if (result.Token is not null && DigestOf(text) is { } digest)
        {
            Cache.Add(digest, result.Lifetime, keys, now);
        }

        return result;
    }

    private TokenDigest? DigestOf(string text) => Cache.Size > 0 ? TokenDigest.Of(text) : null;
}
