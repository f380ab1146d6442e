using System.Collections.Concurrent;
using Konsul.Mesh.Jwt;
using Konsul.Mesh.Model.Authorization;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigEntries.Parts;

namespace Konsul.Mesh.Proxy.Core.Jwt;

/// <summary>Validates the JWTs of one provider and caches the valid ones.</summary>
internal sealed class TokenProvider(JwtProvider config, JwksSource keys)
{
    private const int DefaultSkewSeconds = 30;
    private const int DefaultCacheSize = 256;

    /// <summary>In characters. Longer tokens are not cached, which bounds the cache's memory.</summary>
    private const int MaxCachedLength = 4096;
    private readonly ConcurrentDictionary<string, (VerifiedJwt Token, JwtKeySet Keys)> _cache = new(StringComparer.Ordinal);
    private readonly JwtRequirements _requirements = new()
    {
        Issuer = config.Issuer,
        Audiences = config.Audiences,
        ClockSkew = TimeSpan.FromSeconds(config.ClockSkewSeconds > 0 ? config.ClockSkewSeconds : DefaultSkewSeconds),
    };

    public JwtProvider Config => config;

    public JwksSource Source => keys;

    public IReadOnlyList<JwtLocation> Places { get; } = JwtLocations.Of(config);

    /// <summary>Whether a token names another issuer.</summary>
    public bool IsForeign(string text) => config.Issuer.Length > 0 && JwtValidator.ReadIssuer(text) is { } iss && iss != config.Issuer;

    /// <returns>Null unless the token was verified with the current keys and has not expired since.</returns>
    public VerifiedJwt? FindCached(string text, DateTimeOffset now) =>
        _cache.TryGetValue(text, out var cached) && cached.Keys == keys.Keys && now - _requirements.ClockSkew < cached.Token.Expires
            ? cached.Token
            : null;

    public JwtResult Validate(string text, DateTimeOffset now)
    {
        if (keys.Keys is not { } current)
            return new JwtResult(null, "the provider's JWKS is not available");

        if (FindCached(text, now) is { } cached)
            return new JwtResult(cached);

        var result = JwtValidator.Validate(text, current, _requirements, now);
        if (result.HasUnknownKeyId)
            keys.RequestRefresh();
        var size = config.CacheConfig?.Size ?? DefaultCacheSize;
        if (result.Token is { } token && size > 0 && text.Length <= MaxCachedLength)
        {
            if (_cache.Count >= size)
                _cache.Clear();
            _cache[text] = (token, current);
        }

        return result;
    }
}
