using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Tokens;

namespace Konsul.Mesh.Proxy.Core.Jwt;

/// <summary>Tells good tokens of one provider from others.</summary>
internal sealed class TokenProvider(JwtProvider config, KeySource keys)
{
    private const int DefaultSkewSeconds = 30;

    /// <summary>Characters; longer tokens are verified each time, so that a cache has a bound in bytes too.</summary>
    private const int MaxRemembered = 4096;
    private static readonly JwtLocation[] DefaultPlaces =
    [
        new() { Header = new JwtLocationHeader { Name = "Authorization", ValuePrefix = "Bearer " } },
        new() { QueryParam = new JwtLocationParameter { Name = "access_token" } },
    ];

    private readonly ConcurrentDictionary<string, SignedToken> _good = new(StringComparer.Ordinal);
    private readonly TokenRules _rules = new()
    {
        Issuer = config.Issuer,
        Audiences = config.Audiences,
        Skew = TimeSpan.FromSeconds(config.ClockSkewSeconds > 0 ? config.ClockSkewSeconds : DefaultSkewSeconds),
    };

    private VerificationKeys? _goodBy;

    public JwtProvider Config => config;

    public KeySource Source => keys;

    public IReadOnlyList<JwtLocation> Places { get; } = config.Locations.IsEmpty ? DefaultPlaces : config.Locations;

    /// <summary>Whether a token says that it is another provider's.</summary>
    public bool IsForeign(string text) => config.Issuer.Length > 0 && SignedToken.IssuerOf(text) is { } issuer && issuer != config.Issuer;

    public bool TryVerify(string text, DateTimeOffset now, [NotNullWhen(true)] out SignedToken? token, [NotNullWhen(false)] out string? refusal)
    {
        if (keys.Keys is not { } current)
        {
            (token, refusal) = (null, "its keys are not known now");
            return false;
        }

        if (!ReferenceEquals(Interlocked.Exchange(ref _goodBy, current), current))
        {
            _good.Clear();
        }

        if (_good.TryGetValue(text, out token) && now - _rules.Skew < token.End)
        {
            refusal = null;
            return true;
        }

        if (!SignedToken.TryVerify(text, current, _rules, now, out token, out refusal))
        {
            return false;
        }

        if (config.CacheConfig is { Size: > 0 and var size } && text.Length <= MaxRemembered)
        {
            if (_good.Count >= size)
            {
                _good.Clear();
            }

            _good[text] = token;
        }

        return true;
    }
}
