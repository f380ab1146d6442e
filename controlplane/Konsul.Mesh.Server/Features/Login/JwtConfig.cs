using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Jwt;

namespace Konsul.Mesh.Server.Features.Login;

/// <summary>The <c>Config</c> of an auth method of type <c>jwt</c>.</summary>
internal sealed class JwtConfig : IHasFieldRules
{
    public static readonly TimeSpan DefaultSkew = TimeSpan.FromMinutes(1);

    [JsonIgnore]
    public JwtRequirements Rules { get; private init; } = new() { ClockSkew = DefaultSkew };

    public ImmutableArray<string> BoundAudiences { get => Rules.Audiences; init => Rules = Rules with { Audiences = value }; }

    public string BoundIssuer { init => Rules = Rules with { Issuer = value }; }

    [JsonPropertyName("JWTSupportedAlgs")]
    public ImmutableArray<string> Algorithms { get => Rules.Algorithms; init => Rules = Rules with { Algorithms = value }; }

    public TimeSpan ClockSkewLeeway { init => Rules = Rules with { ClockSkew = value > TimeSpan.Zero ? value : DefaultSkew }; }

    /// <summary>Claim, or JSON pointer to one, to the name under which rules find it as <c>value.NAME</c>.</summary>
    [JsonPropertyName("ClaimMappings")]
    public ImmutableSortedDictionary<string, string> Values { get; init; } = ImmutableSortedDictionary<string, string>.Empty;

    /// <summary>The same for claims that are lists: <c>list.NAME</c>.</summary>
    [JsonPropertyName("ListClaimMappings")]
    public ImmutableSortedDictionary<string, string> Lists { get; init; } = ImmutableSortedDictionary<string, string>.Empty;

    [JsonPropertyName("JWTValidationPubKeys")]
    public ImmutableArray<string> PublicKeys { get; init; } = [];

    [JsonPropertyName("JWKS")]
    [JsonConverter(typeof(TextOrObject))]
    public string Jwks { get; init; } = "";

    [JsonPropertyName("JWKSURL")]
    public string JwksUrl { get; init; } = "";

    [JsonPropertyName("JWKSCACert")]
    public string JwksCaCertificate { get; init; } = "";

    [JsonPropertyName("OIDCDiscoveryURL")]
    public string DiscoveryUrl { get; init; } = "";

    [JsonPropertyName("OIDCDiscoveryCACert")]
    public string DiscoveryCaCertificate { get; init; } = "";

    /// <summary>Null if the keys are <see cref="Remote"/>.</summary>
    [JsonIgnore]
    public JwtKeySet? Keys { get; private set; }

    [JsonIgnore]
    public JwksLocation? Remote { get; private set; }

    /// <summary>The names of, or pointers to, all claims that binding rules can use.</summary>
    [JsonIgnore]
    public IEnumerable<string> MappedClaims => Values.Keys.Concat(Lists.Keys);

    FieldRules IHasFieldRules.FieldRules => new() { Ignored = ["ExpirationLeeway", "NotBeforeLeeway", "VerboseOIDCLogging"] };

    private JwksLocation Discovery => new(DiscoveryUrl, IsDiscovery: true, DiscoveryCaCertificate);

    private JwksLocation KeySet => new(JwksUrl, IsDiscovery: false, JwksCaCertificate);

    /// <exception cref="FormatException">The configuration is invalid.</exception>
    public static JwtConfig Parse(string json)
    {
        try
        {
            var config = LoginJson.Default.JwtConfig.Decode(Encoding.UTF8.GetBytes(json));
            var discovery = Validate(config.Discovery, "OIDCDiscoveryURL", "OIDCDiscoveryCACert");
            var jwks = Validate(config.KeySet, "JWKSURL", "JWKSCACert");
            var isInline = !config.PublicKeys.IsEmpty || config.Jwks.Length > 0;
            if (new[] { discovery is not null, jwks is not null, isInline }.Count(given => given) != 1)
                throw new FormatException("exactly one of OIDCDiscoveryURL, JWKSURL, and JWTValidationPubKeys or JWKS is required");
            (config.Remote, config.Keys) = (discovery ?? jwks, isInline ? JwtKeySet.Parse(config.Jwks, config.PublicKeys) : null);
            return config;
        }
        catch (DecodeException e)
        {
            throw new FormatException(e.Message, e);
        }
    }

    /// <summary>The settings for the ID tokens of an <c>oidc</c> method.</summary>
    /// <exception cref="FormatException">The provider's URL or CA certificate is missing or invalid.</exception>
    public static JwtConfig ForIdTokens(
        JwksLocation provider, JwtRequirements rules, ImmutableSortedDictionary<string, string> values,
        ImmutableSortedDictionary<string, string> lists) => new()
        {
            Remote = Validate(provider, "OIDCDiscoveryURL", "OIDCDiscoveryCACert")
                ?? throw new FormatException("OIDCDiscoveryURL is required"),
            Rules = rules,
            Values = values,
            Lists = lists,
        };

    /// <summary>Discovery binds the issuer.</summary>
    /// <exception cref="FormatException"><c>BoundIssuer</c> names another one.</exception>
    public JwtRequirements RequirementsFor(RemoteKeys keys) => keys.Issuer.Length == 0 ? Rules
        : Rules.Issuer.Length == 0 || Rules.Issuer == keys.Issuer ? Rules with { Issuer = keys.Issuer }
        : throw new FormatException($"BoundIssuer differs from the discovered issuer \"{JsonValues.Shown(keys.Issuer)}\"");

    private static JwksLocation? Validate(JwksLocation location, string urlField, string caField)
    {
        if (location.Url.Length == 0)
            return location.CaCertificate.Length == 0 ? null : throw new FormatException($"{caField} requires {urlField}");
        if (JwksLocation.Secure(location.Url) is not { UserInfo: "" })
            throw new FormatException($"{urlField} must be an https URL without credentials");
        if (location.IsDiscovery && location.Url.Contains(JwksLocation.DiscoveryPath, StringComparison.Ordinal))
            throw new FormatException($"{urlField} must be the issuer's URL, without {JwksLocation.DiscoveryPath}");
        TrustedRoots.Parse(location.CaCertificate, caField);
        return location;
    }

    internal sealed class TextOrObject : FieldConverter<string>
    {
        protected override string Read(ref Utf8JsonReader reader, FieldPath path) =>
            reader.TokenType == JsonTokenType.String ? reader.GetString()! : JsonValues.Raw(ref reader, path);
    }
}
