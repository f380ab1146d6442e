using System.Collections.Immutable;
using System.Text;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Jwt;

namespace Konsul.Mesh.Server.Features.Login;

/// <summary>The <c>Config</c> of an auth method of type <c>oidc</c>.</summary>
internal sealed class OidcConfig
{
    private static readonly JsonShape<OidcConfig> Shape = new JsonShape<OidcConfig>(() => new OidcConfig())
        .Add("OIDCDiscoveryURL", static (ref r, d, p) => d.Provider = d.Provider with { Url = JsonValues.String(ref r, p) })
        .Add("OIDCDiscoveryCACert", static (ref r, d, p) => d.Provider = d.Provider with { CaCertificate = JsonValues.String(ref r, p) })
        .Add("OIDCClientID", static (ref r, d, p) => d.ClientId = JsonValues.String(ref r, p))
        .Add("OIDCClientSecret", static (ref r, d, p) => d.ClientSecret = JsonValues.String(ref r, p))
        .Add("OIDCClientAssertion", static (ref r, d, p) => d.Assertion = ClientAssertionConfig.Shape.Read(ref r, p))
        .Add("OIDCClientUsePKCE", static (ref r, d, p) => d.UsesPkce = JsonValues.Bool(ref r, p))
        .Add("OIDCScopes", static (ref r, d, p) => d.Scopes = JsonValues.Strings(ref r, p))
        .Add("OIDCACRValues", static (ref r, d, p) => d.AcrValues = JsonValues.Strings(ref r, p))
        .Add("AllowedRedirectURIs", static (ref r, d, p) => d.AllowedRedirectUris = JsonValues.Strings(ref r, p))
        .Add("BoundAudiences", static (ref r, d, p) => d.BoundAudiences = JsonValues.Strings(ref r, p))
        .Add("ClaimMappings", static (ref r, d, p) => d._values = JsonValues.StringMap(ref r, p))
        .Add("ListClaimMappings", static (ref r, d, p) => d._lists = JsonValues.StringMap(ref r, p))
        .Add("JWTSupportedAlgs", static (ref r, d, p) => d._algorithms = JsonValues.Strings(ref r, p))
        .Add("ClockSkewLeeway", static (ref r, d, p) => d._clockSkew = JsonValues.Duration(ref r, p))
        .Add("VerboseOIDCLogging", static (ref r, d, p) => d.LogsClaims = JsonValues.Bool(ref r, p));

    private ImmutableSortedDictionary<string, string> _values = ImmutableSortedDictionary<string, string>.Empty;
    private ImmutableSortedDictionary<string, string> _lists = ImmutableSortedDictionary<string, string>.Empty;
    private ImmutableArray<string> _algorithms = [];
    private TimeSpan _clockSkew;

    public JwksLocation Provider { get; private set; } = new("", IsDiscovery: true, "");

    public string ClientId { get; private set; } = "";

    /// <summary>Plain text in a request, and base64 of the ciphertext once stored. It is empty for a public client.</summary>
    public string ClientSecret { get; private set; } = "";

    /// <summary>Takes the place of a secret.</summary>
    public ClientAssertionConfig? Assertion { get; private set; }

    public bool UsesPkce { get; private set; } = true;

    /// <summary>Asked for besides <c>openid</c>; null for the default.</summary>
    public ImmutableArray<string>? Scopes { get; private set; }

    public ImmutableArray<string> AcrValues { get; private set; } = [];

    public ImmutableArray<string> AllowedRedirectUris { get; private set; } = [];

    /// <summary>If there are any, an ID token must be for one of them as well as for the client.</summary>
    public ImmutableArray<string> BoundAudiences { get; private set; } = [];

    public bool LogsClaims { get; private set; }

    /// <summary>How ID tokens are verified, and how their claims are mapped.</summary>
    public JwtConfig IdToken { get; private set; } = new();

    /// <exception cref="FormatException">The configuration is invalid.</exception>
    public static OidcConfig Parse(string json)
    {
        OidcConfig config;
        try
        {
            config = Shape.Decode(Encoding.UTF8.GetBytes(json));
        }
        catch (DecodeException e)
        {
            throw new FormatException(e.Message, e);
        }

        var rules = new JwtRequirements
        {
            Audiences = [config.ClientId],
            Algorithms = config._algorithms,
            ClockSkew = config._clockSkew > TimeSpan.Zero ? config._clockSkew : JwtConfig.DefaultSkew,
        };
        config.IdToken = JwtConfig.ForIdTokens(config.Provider, rules, config._values, config._lists);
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
