using System.Collections.Immutable;
using System.Text;
using System.Text.Json.Serialization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Jwt;

namespace Konsul.Mesh.Server.Features.Login;

/// <summary>The <c>Config</c> of an auth method of type <c>oidc</c>.</summary>
internal sealed class OidcConfig : IHasFieldRules
{
    private const string LocalLogout = "a logout does not end the session at the provider";

    [JsonIgnore]
    public JwksLocation Provider { get; private init; } = new("", IsDiscovery: true, "");

    [JsonPropertyName("OIDCDiscoveryURL")]
    public string DiscoveryUrl { init => Provider = Provider with { Url = value }; }

    [JsonPropertyName("OIDCDiscoveryCACert")]
    public string DiscoveryCaCertificate { init => Provider = Provider with { CaCertificate = value }; }

    [JsonPropertyName("OIDCClientID")]
    public string ClientId { get; init; } = "";

    /// <summary>Plain text in a request, and base64 of the ciphertext once stored. It is empty for a public client.</summary>
    [JsonPropertyName("OIDCClientSecret")]
    public string ClientSecret { get; init; } = "";

    /// <summary>Takes the place of a secret.</summary>
    [JsonPropertyName("OIDCClientAssertion")]
    public ClientAssertionConfig? Assertion { get; init; }

    [JsonPropertyName("OIDCClientUsePKCE")]
    public bool UsesPkce { get; init; } = true;

    /// <summary>Asked for besides <c>openid</c>; null for the default.</summary>
    [JsonPropertyName("OIDCScopes")]
    public ImmutableArray<string>? Scopes { get; init; }

    [JsonPropertyName("OIDCACRValues")]
    public ImmutableArray<string> AcrValues { get; init; } = [];

    [JsonPropertyName("AllowedRedirectURIs")]
    public ImmutableArray<string> AllowedRedirectUris { get; init; } = [];

    /// <summary>If there are any, an ID token must be for one of them as well as for the client.</summary>
    public ImmutableArray<string> BoundAudiences { get; init; } = [];

    public ImmutableSortedDictionary<string, string> ClaimMappings { get; init; } = ImmutableSortedDictionary<string, string>.Empty;

    public ImmutableSortedDictionary<string, string> ListClaimMappings { get; init; } = ImmutableSortedDictionary<string, string>.Empty;

    [JsonPropertyName("JWTSupportedAlgs")]
    public ImmutableArray<string> Algorithms { get; init; } = [];

    public TimeSpan ClockSkewLeeway { get; init; }

    [JsonPropertyName("VerboseOIDCLogging")]
    public bool LogsClaims { get; init; }

    /// <summary>How ID tokens are verified, and how their claims are mapped.</summary>
    [JsonIgnore]
    public JwtConfig IdToken { get; private set; } = new();

    FieldRules IHasFieldRules.FieldRules => new()
    {
        Unsupported = [new("OIDCLogoutURL", LocalLogout), new("OIDCPostLogoutRedirectURIs", LocalLogout)],
    };

    /// <exception cref="FormatException">The configuration is invalid.</exception>
    public static OidcConfig Parse(string json)
    {
        OidcConfig config;
        try
        {
            config = LoginJson.Default.OidcConfig.Decode(Encoding.UTF8.GetBytes(json));
        }
        catch (DecodeException e)
        {
            throw new FormatException(e.Message, e);
        }

        var rules = new JwtRequirements
        {
            Audiences = [config.ClientId],
            Algorithms = config.Algorithms,
            ClockSkew = config.ClockSkewLeeway > TimeSpan.Zero ? config.ClockSkewLeeway : JwtConfig.DefaultSkew,
        };
        config.IdToken = JwtConfig.ForIdTokens(config.Provider, rules, config.ClaimMappings, config.ListClaimMappings);
        config.Validate();
        return config;
    }

    /// <summary>Whether both send the client's credentials to the same provider, equally protected.</summary>
    public bool AuthenticatesLike(OidcConfig other) => Provider == other.Provider && ClientId == other.ClientId;

    private void Validate()
    {
        if (ClientId.Length == 0)
            throw new FormatException("OIDCClientID is required");
        if (ClientSecret.Length > 0 && Assertion is not null)
            throw new FormatException("OIDCClientSecret and OIDCClientAssertion exclude each other");
        if (ClientSecret.Length == 0 && Assertion is null && !UsesPkce)
            throw new FormatException("a client without OIDCClientSecret or OIDCClientAssertion cannot switch OIDCClientUsePKCE off");
        Assertion?.Validate();

        if (AllowedRedirectUris.IsEmpty)
            throw new FormatException("AllowedRedirectURIs is required");
        foreach (var address in AllowedRedirectUris)
            RedirectUris.Validate(address);
    }
}
