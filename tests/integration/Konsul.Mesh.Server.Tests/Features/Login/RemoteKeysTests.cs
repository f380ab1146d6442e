using System.Buffers.Text;
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json.Nodes;
using Konsul.Mesh.Server.Features.Login;
using Konsul.Mesh.Server.Tests.Features.Acl;
using Konsul.Mesh.TestKit;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging.Abstractions;
using Provider = Konsul.Mesh.TestKit.Apps.FakeApp;

namespace Konsul.Mesh.Server.Tests.Features.Login;

/// <summary>The mock provider publishes one key under the ID <c>_keyId</c>.</summary>
public sealed class RemoteKeysTests(AclServer acl) : IClassFixture<AclServer>, IAsyncLifetime
{
    private readonly X509Certificate2 _certificate = LoopbackCertificate.Create();
    private readonly ManualTimeProvider _time = new();
    private readonly TestJwt _jwt = new();
    private Provider _provider = null!;
    private JwksCache _cache = null!;
    private volatile RequestDelegate? _fault;
    private volatile string _keyId = "one";
    private int _fetches;

    private string Issuer => $"https://127.0.0.1:{_provider.Port}/realm";

    public async ValueTask InitializeAsync()
    {
        _cache = new JwksCache(_time, NullLogger.Instance);
        _provider = await Provider.StartAsync(http => (_fault ?? RespondAsync)(http), certificate: _certificate);
    }

    public async ValueTask DisposeAsync()
    {
        await _provider.DisposeAsync();
        _certificate.Dispose();
        _jwt.Dispose();
    }

    [Theory]
    [InlineData("OIDCDiscovery")]
    [InlineData("JWKS")]
    public async Task Login_WithRemoteKeys_IssuesAToken(string kind)
    {
        await acl.MustAsync("PUT", "/v1/acl/auth-method", $$"""{"Name":"{{kind}}","Type":"jwt","Config":{{Config(kind)}}}""");
        await acl.MustAsync(
            "PUT", "/v1/acl/binding-rule", $$"""{"AuthMethod":"{{kind}}","BindType":"service","BindName":"${value.user}"}""");

        var reply = await acl.AsAsync(null, "POST", "/v1/acl/login", $$"""{"AuthMethod":"{{kind}}","BearerToken":"{{Token("one")}}"}""");

        Assert.Contains("\"ServiceName\":\"alice\"", reply.Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("OIDCDiscoveryCACert", "", "certificate")]
    [InlineData("BoundIssuer", "other", "BoundIssuer differs")]
    [InlineData("OIDCDiscoveryURL", "{issuer}/missing", "responded 404")]
    public async Task Create_DiscoveryFails_IsRefusedWithTheCause(string field, string value, string cause)
    {
        var config = Config();
        config[field] = value.Replace("{issuer}", Issuer, StringComparison.Ordinal);

        var reply = await acl.AsAsync(AclServer.Root, "PUT", "/v1/acl/auth-method", $$"""{"Name":"m","Type":"jwt","Config":{{config}}}""");

        Assert.Equal(HttpStatusCode.BadRequest, reply.Status);
        Assert.Contains(cause, reply.Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("""{"issuer":"https://other.invalid","jwks_uri":"{issuer}/keys"}""", 0, "is for the issuer")]
    [InlineData("""{"issuer":"{issuer}","jwks_uri":"http://127.0.0.1:1/keys"}""", 0, "no https URL")]
    [InlineData("<html>", 0, "is not JSON")]
    [InlineData("{}", 2_000_000, "maximum buffer size")]
    public async Task Verify_InvalidDiscoveryDocument_IsUnavailable(string document, int padding, string cause)
    {
        _fault = http => http.Response.WriteAsync(document.Replace("{issuer}", Issuer, StringComparison.Ordinal).PadRight(padding));

        var error = await Assert.ThrowsAsync<IdentityProviderException>(() => VerifyAsync(Token("one")));

        Assert.Contains(cause, error.GetBaseException().Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Verify_OtherIssuerOrUnboundAudience_IsRefused()
    {
        var unbound = Config();
        unbound.Remove("BoundAudiences");

        var issuer = await Assert.ThrowsAsync<LoginRefusedException>(() => VerifyAsync(Token("one", "https://other.invalid")));
        var audience = await Assert.ThrowsAsync<LoginRefusedException>(() => VerifyAsync(Token("one"), unbound));

        Assert.Contains("wrong issuer", issuer.Message, StringComparison.Ordinal);
        Assert.Contains("no BoundAudiences", audience.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Verify_UnknownKeyId_RefetchesAtALimitedRate()
    {
        await Task.WhenAll(Enumerable.Range(0, 5).Select(_ => VerifyAsync(Token("one"))));
        _keyId = "two";
        await Assert.ThrowsAsync<LoginRefusedException>(() => VerifyAsync(Token("two")));
        Assert.Equal(1, _fetches);

        _time.Advance(JwksCache.MinRefreshInterval);
        await VerifyAsync(Token("two"));
        await Assert.ThrowsAsync<LoginRefusedException>(() => VerifyAsync(Token("one")));
        Assert.Equal(2, _fetches);

        _keyId = "three";
        _time.Advance(JwksCache.MaxAge);
        await Assert.ThrowsAsync<LoginRefusedException>(() => VerifyAsync(Token("two")));
    }

    [Fact]
    public async Task Verify_ProviderHangs_KeepsTheLastKeysForALimitedTime()
    {
        await VerifyAsync(Token("one"));
        _fault = http => Task.Delay(Timeout.Infinite, http.RequestAborted);
        _time.Advance(JwksCache.MaxAge);
        await Functional.TestServer.WhileTimePassesAsync(_time, RemoteKeys.Timeout, VerifyAsync(Token("one")));

        // This one starts another attempt, but must not wait for it.
        _time.Advance(JwksCache.MinRefreshInterval);
        await VerifyAsync(Token("one"));

        _time.Advance(JwksCache.MaxStale);
        await Assert.ThrowsAsync<IdentityProviderException>(
            () => Functional.TestServer.WhileTimePassesAsync(_time, RemoteKeys.Timeout, VerifyAsync(Token("one"))));
        _fault = null;
        _time.Advance(JwksCache.MinRefreshInterval);
        await VerifyAsync(Token("one"));
    }

    private Task<JsonObject> VerifyAsync(string token, JsonObject? config = null) =>
        JwtVerifier.VerifyAsync(token, JwtConfig.Parse((config ?? Config()).ToJsonString()), _cache, _time, CancellationToken.None);

    private JsonObject Config(string kind = "OIDCDiscovery") => new()
    {
        [$"{kind}URL"] = kind == "JWKS" ? $"{Issuer}/keys" : $"{Issuer}/",
        [$"{kind}CACert"] = _certificate.ExportCertificatePem(),
        ["BoundAudiences"] = new JsonArray("konsul"),
        ["ClaimMappings"] = new JsonObject { ["sub"] = "user" },
    };

    private string Token(string keyId, string? issuer = null)
    {
        static string Encode(string json) => Base64Url.EncodeToString(Encoding.UTF8.GetBytes(json));
        var claims = $$"""{"iss":"{{issuer ?? Issuer}}","aud":"konsul","sub":"alice","exp":9999999999}""";
        var text = $"{Encode($$"""{"alg":"ES256","kid":"{{keyId}}"}""")}.{Encode(claims)}";
        return $"{text}.{Base64Url.EncodeToString(_jwt.Curve.SignData(Encoding.ASCII.GetBytes(text), HashAlgorithmName.SHA256))}";
    }

    private Task RespondAsync(HttpContext http)
    {
        switch (http.Request.Path.Value)
        {
            case "/realm/.well-known/openid-configuration":
                return http.Response.WriteAsync($$"""{"issuer":"{{Issuer}}","jwks_uri":"{{Issuer}}/keys"}""");
            case "/realm/keys":
                Interlocked.Increment(ref _fetches);
                return http.Response.WriteAsync(_jwt.KeySet.Replace("\"kty\"", $"\"kid\":\"{_keyId}\",\"kty\"", StringComparison.Ordinal));
            default:
                http.Response.StatusCode = 404;
                return Task.CompletedTask;
        }
    }
}
