using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Jwt;

namespace Konsul.Mesh.Server.Features.Login;

/// <summary>The <c>Config</c> of an auth method of type <c>jwt</c>. Keys are given here, as PEM or as the text of a JWKS: none are fetched.</summary>
internal sealed class JwtConfig
{
    private static readonly TimeSpan DefaultSkew = TimeSpan.FromMinutes(1);

    public JwtRequirements Rules { get; private set; } = new() { ClockSkew = DefaultSkew };

    /// <summary>Claim, or JSON pointer to one, to the name under which rules find it as <c>value.NAME</c>.</summary>
    public ImmutableSortedDictionary<string, string> Values { get; private set; } = ImmutableSortedDictionary<string, string>.Empty;

    /// <summary>The same for claims that are lists: <c>list.NAME</c>.</summary>
    public ImmutableSortedDictionary<string, string> Lists { get; private set; } = ImmutableSortedDictionary<string, string>.Empty;

    /// <summary>Set by <see cref="Parse"/>.</summary>
    public JwtKeySet Keys { get; private set; } = null!;

    private ImmutableArray<string> PublicKeys { get; set; } = [];

    private string Jwks { get; set; } = "";

    private static JsonShape<JwtConfig> Shape { get; } = new JsonShape<JwtConfig>(() => new JwtConfig())
        .Add("BoundAudiences", static (ref r, d, p) => d.Rules = d.Rules with { Audiences = JsonValues.Strings(ref r, p) })
        .Add("BoundIssuer", static (ref r, d, p) => d.Rules = d.Rules with { Issuer = JsonValues.String(ref r, p) })
        .Add("JWTSupportedAlgs", static (ref r, d, p) => d.Rules = d.Rules with { Algorithms = JsonValues.Strings(ref r, p) })
        .Add("JWTValidationPubKeys", static (ref r, d, p) => d.PublicKeys = JsonValues.Strings(ref r, p))
        .Add("JWKS", static (ref r, d, p) => d.Jwks = r.TokenType == JsonTokenType.String ? r.GetString()! : JsonValues.Raw(ref r, p))
        .Add("ClaimMappings", static (ref r, d, p) => d.Values = JsonValues.StringMap(ref r, p))
        .Add("ListClaimMappings", static (ref r, d, p) => d.Lists = JsonValues.StringMap(ref r, p))
        .Add("ClockSkewLeeway", static (ref r, d, p) => d.Rules = d.Rules with { ClockSkew = JsonValues.Duration(ref r, p) is { Ticks: > 0 } skew ? skew : DefaultSkew })
        .Ignore("ExpirationLeeway", "NotBeforeLeeway", "VerboseOIDCLogging");

    /// <exception cref="FormatException">The configuration is invalid.</exception>
    public static JwtConfig Parse(string json)
    {
        try
        {
            var config = Shape.Decode(Encoding.UTF8.GetBytes(json));
            if (config.PublicKeys.IsEmpty && config.Jwks.Length == 0)
                throw new FormatException("JWTValidationPubKeys or JWKS is required; fetching keys from a URL is not supported");
            config.Keys = JwtKeySet.Parse(config.Jwks, config.PublicKeys);
            return config;
        }
        catch (DecodeException e)
        {
            throw new FormatException(e.Message, e);
        }
    }
}
