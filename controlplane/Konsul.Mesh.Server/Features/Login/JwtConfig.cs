using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Konsul.Mesh.Model.Tokens;
using Konsul.Mesh.Server.Errors;
using Konsul.Mesh.Server.Json;

namespace Konsul.Mesh.Server.Features.Login;

/// <summary>The <c>Config</c> of an auth method of type <c>jwt</c>. Keys are given here, as PEM or as the text of a JWKS: none are fetched.</summary>
internal sealed class JwtConfig
{
    private static readonly TimeSpan DefaultSkew = TimeSpan.FromMinutes(1);

    public TokenRules Rules { get; private set; } = new() { Skew = DefaultSkew };

    /// <summary>Claim, or JSON pointer to one, to the name under which rules find it as <c>value.NAME</c>.</summary>
    public ImmutableSortedDictionary<string, string> Values { get; private set; } = ImmutableSortedDictionary<string, string>.Empty;

    /// <summary>The same for claims that are lists: <c>list.NAME</c>.</summary>
    public ImmutableSortedDictionary<string, string> Lists { get; private set; } = ImmutableSortedDictionary<string, string>.Empty;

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
        .Add("ClockSkewLeeway", static (ref r, d, p) => d.Rules = d.Rules with { Skew = JsonValues.Duration(ref r, p) is { Ticks: > 0 } skew ? skew : DefaultSkew })
        .Ignore("ExpirationLeeway", "NotBeforeLeeway", "VerboseOIDCLogging");

    /// <exception cref="FormatException">What is wrong with it.</exception>
    public static JwtConfig Parse(string json)
    {
        try
        {
            var config = Shape.Decode(Encoding.UTF8.GetBytes(json));
            using var keys = config.Keys();
            return keys.Count > 0 ? config : throw new FormatException("JWTValidationPubKeys or JWKS must have a key: keys are not fetched here");
        }
        catch (DecodeException e)
        {
            throw new FormatException(e.Message, e);
        }
    }

    /// <exception cref="FormatException">One is no key.</exception>
    public VerificationKeys Keys()
    {
        var keys = new VerificationKeys();
        try
        {
            foreach (var pem in PublicKeys)
                keys.AddPem(pem);
            if (Jwks.Length > 0)
                keys.AddSet(Jwks);
            return keys;
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException or JsonException or InvalidOperationException or KeyNotFoundException)
        {
            keys.Dispose();
            throw new FormatException($"a public key cannot be read: {e.Message}", e);
        }
    }
}
