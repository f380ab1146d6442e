using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Jwt;

namespace Konsul.Mesh.Server.Features.Login;

/// <summary>The <c>Config</c> of an auth method of type <c>jwt</c>.</summary>
internal sealed class JwtConfig
{
    public static readonly TimeSpan DefaultSkew = TimeSpan.FromMinutes(1);

    public JwtRequirements Rules { get; private set; } = new() { ClockSkew = DefaultSkew };

    /// <summary>Claim, or JSON pointer to one, to the name under which rules find it as <c>value.NAME</c>.</summary>
    public ImmutableSortedDictionary<string, string> Values { get; private set; } = ImmutableSortedDictionary<string, string>.Empty;

    /// <summary>The same for claims that are lists: <c>list.NAME</c>.</summary>
    public ImmutableSortedDictionary<string, string> Lists { get; private set; } = ImmutableSortedDictionary<string, string>.Empty;

    /// <summary>Null if the keys are <see cref="Remote"/>.</summary>
    public JwtKeySet? Keys { get; private set; }

    public JwksLocation? Remote { get; private set; }

    /// <summary>The names of, or pointers to, all claims that binding rules can use.</summary>
    public IEnumerable<string> MappedClaims => Values.Keys.Concat(Lists.Keys);

    private JwksLocation Discovery { get; set; } = new("", IsDiscovery: true, "");

    private JwksLocation JwksUrl { get; set; } = new("", IsDiscovery: false, "");

    private ImmutableArray<string> PublicKeys { get; set; } = [];

    private string Jwks { get; set; } = "";

    private static JsonShape<JwtConfig> Shape { get; } = new JsonShape<JwtConfig>(() => new JwtConfig())
        .Add("BoundAudiences", static (ref r, d, p) => d.Rules = d.Rules with { Audiences = JsonValues.Strings(ref r, p) })
        .Add("BoundIssuer", static (ref r, d, p) => d.Rules = d.Rules with { Issuer = JsonValues.String(ref r, p) })
        .Add("JWTSupportedAlgs", static (ref r, d, p) => d.Rules = d.Rules with { Algorithms = JsonValues.Strings(ref r, p) })
        .Add("JWTValidationPubKeys", static (ref r, d, p) => d.PublicKeys = JsonValues.Strings(ref r, p))
        .Add("JWKS", static (ref r, d, p) => d.Jwks = r.TokenType == JsonTokenType.String ? r.GetString()! : JsonValues.Raw(ref r, p))
        .Add("JWKSURL", static (ref r, d, p) => d.JwksUrl = d.JwksUrl with { Url = JsonValues.String(ref r, p) })
        .Add("JWKSCACert", static (ref r, d, p) => d.JwksUrl = d.JwksUrl with { CaCertificate = JsonValues.String(ref r, p) })
        .Add("OIDCDiscoveryURL", static (ref r, d, p) => d.Discovery = d.Discovery with { Url = JsonValues.String(ref r, p) })
        .Add("OIDCDiscoveryCACert", static (ref r, d, p) => d.Discovery = d.Discovery with { CaCertificate = JsonValues.String(ref r, p) })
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
            var discovery = Validate(config.Discovery, "OIDCDiscoveryURL", "OIDCDiscoveryCACert");
            var jwks = Validate(config.JwksUrl, "JWKSURL", "JWKSCACert");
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
}
