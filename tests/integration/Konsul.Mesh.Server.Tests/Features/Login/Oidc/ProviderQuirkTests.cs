using System.Buffers.Text;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Features.Login.Oidc;

/// <summary>What AD FS, Entra ID, Keycloak and the firewall in front of Cognito do or demand.</summary>
public sealed class ProviderQuirkTests(OidcServer server) : OidcTest(server)
{
    [Fact]
    public async Task Login_EveryRequestToTheProvider_HasAUserAgent()
    {
        Change(Provider.Claims, """{"groups":null}""");

        AssertOk(await LogInAsync());

        Assert.Equal(["keys", "openid-configuration", "token", "userinfo"], Provider.UserAgents.Keys.Order());
        Assert.All(Provider.UserAgents.Values, agent => Assert.Matches(@"^konsul-mesh/\d+\.\d+\.\d+$", agent));
    }

    [Theory]
    [InlineData("")]
    [InlineData("""{"error":"invalid_token"}""")]
    public async Task Login_UserInfoRefusesTheToken_AppliesTheRulesThatNeedNoLackingClaim(string body)
    {
        Provider.Faults["userinfo"] = MockProvider.Saying(401, body);
        AssertOk(await WriteMethodAsync("""{"ClaimMappings":{"department":"unit"}}"""));

        Assert.Equal("developer", AssertOk(await LogInAsync()).Json.GetProperty("Policies")[0].Text("Name"));
    }

    [Theory]
    [InlineData("value.unit != sales", "web")]
    [InlineData("not (value.unit == sales)", "web")]
    [InlineData("value[\"unit\"] is empty", "web")]
    [InlineData("unit not in value", "web")]
    [InlineData("list.groups is empty", "web")]
    [InlineData("", "web${value.unit}")]
    public async Task Login_UserInfoRefusesTheToken_NoRuleMatchesForTheLackOfAClaim(string selector, string service)
    {
        AssertOk(await WriteMethodAsync("""{"ClaimMappings":{"department":"unit"}}"""));
        await BindAsync(selector, "service", service);
        Change(Provider.Claims, """{"groups":null}""");
        Assert.Equal(1, AssertOk(await LogInAsync()).Json.GetProperty("ServiceIdentities").GetArrayLength());

        Provider.Faults["userinfo"] = MockProvider.Saying(401, "");

        AssertError(await LogInAsync(), 403, "Rules that use list.groups or value.unit were skipped");
    }

    [Theory]
    [InlineData("policy", "value.unit == sales", "no-billing", "no-billing")]
    [InlineData("role", "value.unit == sales", "no-payments", "no-payments")]
    [InlineData("policy", "", "unit-${value.unit}", "unit-sales")]
    public async Task Login_UserInfoRefusesTheToken_ARuleThatDeniesIsNotSkipped(string kind, string selector, string bindName, string name)
    {
        var policy = new { Name = name, Rules = """service "shop-billing" { policy = "deny" }""" };
        await Acl.MustAsync("PUT", "/v1/acl/policy", JsonSerializer.Serialize(policy));
        await Acl.MustAsync("PUT", "/v1/acl/role", JsonSerializer.Serialize(new { Name = name, Policies = new[] { new { Name = name } } }));
        AssertOk(await WriteMethodAsync("""{"ClaimMappings":{"department":"unit"}}"""));
        await BindAsync(selector, kind, bindName);
        Provider.Faults["userinfo"] = MockProvider.Saying(401, "");

        AssertError(await LogInAsync(), 503, $"\"{name}\", which denies access");
    }

    [Fact]
    public async Task Callback_ProviderPromisesItsIssuer_RefusesARedirectWithout_ButNotAClientThatIgnoresIt()
    {
        await using var strict = new MockProvider { Discovery = { ["authorization_response_iss_parameter_supported"] = true } };
        await strict.StartAsync();
        AssertOk(await CallbackAsync(Provider.Authorize(await StartAsync()), issuer: ""));
        AssertOk(await WriteMethodAsync($$"""{"OIDCDiscoveryURL":"{{strict.Issuer}}"}"""));
        strict.Requests.Clear();

        AssertError(await CallbackAsync(strict.Authorize(await StartAsync()), issuer: ""), 403, "the redirect has no iss parameter");
        Assert.DoesNotContain("token", strict.Requests);
        AssertOk(await CallbackAsync(strict.Authorize(await StartAsync()), issuer: strict.Issuer));

        var (state, code) = strict.Authorize(await StartAsync());
        AssertOk(await PostAsync("callback", new { AuthMethod = Method, State = state, Code = code, ClientNonce }));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Assertion_NamesTheKeysCertificate_IfThereIsOne(bool hasCertificate)
    {
        using var key = RSA.Create(2048);
        using var certificate = CertificateOf(key);
        using var issuer = new CertFactory();
        var chain = hasCertificate ? $"{issuer.Root.ExportCertificatePem()}\n{certificate.ExportCertificatePem()}\n" : "";
        var parts = Array.Empty<string>();
        Provider.Faults["token"] = http =>
        {
            parts = http.Request.Form["client_assertion"].ToString().Split('.');
            return MockProvider.Saying(400, """{"error":"invalid_grant"}""")(http);
        };

        AssertOk(await WriteKeyAsync(chain + key.ExportPkcs8PrivateKeyPem()));

        var thumbprint = hasCertificate ? $",\"x5t\":\"{Base64Url.EncodeToString(Convert.FromHexString(certificate.Thumbprint))}\"" : "";
        Assert.Equal($$"""{"alg":"RS256"{{thumbprint}},"typ":"JWT"}""", Encoding.UTF8.GetString(Base64Url.DecodeFromChars(parts[0])));
        var claims = JsonElement.Parse(Base64Url.DecodeFromChars(parts[1]));
        Assert.Equal(Provider.Issuer, claims.Text("aud"));
        Assert.InRange(claims.GetProperty("exp").GetInt64() - claims.GetProperty("nbf").GetInt64(), 300, 600);
        var signed = Encoding.ASCII.GetBytes($"{parts[0]}.{parts[1]}");
        Assert.True(key.VerifyData(signed, Base64Url.DecodeFromChars(parts[2]), HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1));
    }

    [Fact]
    public async Task Write_CertificateOfAnotherKey_IsRefused()
    {
        using var key = RSA.Create(2048);
        using var other = RSA.Create(2048);
        using var certificate = CertificateOf(other);

        var reply = await WriteKeyAsync($"{key.ExportPkcs8PrivateKeyPem()}\n{certificate.ExportCertificatePem()}");

        AssertError(reply, 400, "none of them is for its key");
    }

    private static X509Certificate2 CertificateOf(RSA key) =>
        new CertificateRequest("CN=konsul", key, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1)
            .CreateSelfSigned(DateTimeOffset.UnixEpoch, DateTimeOffset.UnixEpoch.AddYears(100));

    private Task<Reply> WriteKeyAsync(string pem) => WriteMethodAsync(
        JsonSerializer.Serialize(new { OIDCClientSecret = "", OIDCClientAssertion = new { PrivateKey = new { PemKey = pem } } }));

    private async Task BindAsync(string selector, string kind, string name)
    {
        var rule = new { AuthMethod = Method, Selector = selector, BindType = kind, BindName = name };
        await Acl.MustAsync("PUT", "/v1/acl/binding-rule", JsonSerializer.Serialize(rule));
    }
}
