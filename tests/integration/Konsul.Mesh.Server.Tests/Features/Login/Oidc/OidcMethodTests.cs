using System.Security.Cryptography;
using System.Text.Json;
using Konsul.Mesh.Server.Tests.Functional;

namespace Konsul.Mesh.Server.Tests.Features.Login.Oidc;

/// <summary>Writing and reading an auth method of type <c>oidc</c>.</summary>
public sealed class OidcMethodTests(OidcServer server) : OidcTest(server)
{
    [Theory]
    [InlineData("""{"OIDCDiscoveryURL":null}""", "OIDCDiscoveryURL is required")]
    [InlineData("""{"OIDCDiscoveryURL":"http://sso.invalid"}""", "must be an https URL")]
    [InlineData("""{"OIDCClientID":""}""", "OIDCClientID is required")]
    [InlineData("""{"AllowedRedirectURIs":[]}""", "AllowedRedirectURIs is required")]
    [InlineData("""{"AllowedRedirectURIs":["localhost:8550/oidc/callback"]}""", "must be an http or https URL")]
    [InlineData("""{"AllowedRedirectURIs":["https://a.invalid/cb "]}""", "must be an http or https URL")]
    [InlineData("""{"AllowedRedirectURIs":["https://a.invalid/*"]}""", "has a wildcard")]
    [InlineData("""{"OIDCClientSecret":"","OIDCClientUsePKCE":false}""", "cannot switch OIDCClientUsePKCE off")]
    [InlineData("""{"OIDCClientAssertion":{"PrivateKey":{"PemKey":"x"}}}""", "exclude each other")]
    [InlineData("""{"OIDCClientSecret":"","OIDCClientAssertion":{"PrivateKey":{"PemKey":"x"}}}""", "RSA private key")]
    [InlineData("""{"OIDCClientSecret":"","OIDCClientAssertion":{"PrivateKey":{"PemKey":"x"},"KeyAlgorithm":"HS256"}}""", "must be RS256")]
    [InlineData("""{"JWKSURL":"https://a.invalid"}""", "unknown field \"JWKSURL\"")]
    [InlineData("""{"OIDCClientSecret":"<hidden>","OIDCClientID":"other"}""", "OIDCClientSecret must be given again")]
    [InlineData("""{"OIDCClientSecret":"<hidden>","OIDCDiscoveryURL":"https://other.invalid"}""", "OIDCClientSecret must be given again")]
    public async Task Write_InvalidSettings_AreRefusedWithTheCause(string config, string cause) =>
        AssertError(await WriteMethodAsync(config), 400, cause);

    [Theory]
    [InlineData("""{"authorization_endpoint":null}""", "no https URL in authorization_endpoint")]
    [InlineData("""{"token_endpoint":"http://other.invalid/token"}""", "no https URL in token_endpoint")]
    [InlineData("""{"authorization_endpoint":"javascript:alert(1)"}""", "no https URL in authorization_endpoint")]
    public async Task Write_NobodyCanLogInAtTheProvider_IsRefused(string discovery, string cause)
    {
        Change(Provider.Discovery, discovery);

        AssertError(await WriteMethodAsync(name: "new"), 400, cause);
    }

    [Fact]
    public async Task Write_PlaintextRedirect_DrawsAWarning()
    {
        var reply = AssertOk(await WriteMethodAsync("""{"AllowedRedirectURIs":["http://mésh.internal/ui/oidc/callback"]}"""));

        Assert.Contains("sends its token in plain text", reply.Headers["X-Konsul-Warning"], StringComparison.Ordinal);
    }

    [Fact]
    public async Task Write_WrongSecret_DrawsAWarning_AndTheRightOneNone()
    {
        var wrong = AssertOk(await WriteMethodAsync("""{"OIDCClientSecret":"wrong"}"""));
        var right = AssertOk(await WriteMethodAsync());

        Assert.Contains("invalid_client: wrong secret", wrong.Headers["X-Konsul-Warning"], StringComparison.Ordinal);
        Assert.DoesNotContain("X-Konsul-Warning", right.Headers.Keys);
    }

    [Fact]
    public async Task Write_GlobalTokens_DrawsAWarning()
    {
        var method = new { Name = Method, Type = "oidc", TokenLocality = "global", Config = Provider.Config() };

        var reply = await Acl.MustAsync("PUT", "/v1/acl/auth-method", JsonSerializer.Serialize(method));

        Assert.Contains("not replicated", reply.Headers["X-Konsul-Warning"], StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("policy", "develper", true)]
    [InlineData("role", "developer", true)]
    [InlineData("policy", "developer", false)]
    [InlineData("role", "team-${value.team}", false)]
    public async Task BindingRule_NamesAMissingRoleOrPolicy_DrawsAWarning(string type, string name, bool warns)
    {
        AssertOk(await WriteMethodAsync("""{"ClaimMappings":{"team":"team"}}"""));
        var rule = new { AuthMethod = Method, BindType = type, BindName = name };

        var reply = await Acl.MustAsync("PUT", "/v1/acl/binding-rule", JsonSerializer.Serialize(rule));

        Assert.Equal(warns, reply.Headers.ContainsKey("X-Konsul-Warning"));
    }

    [Fact]
    public async Task ClientSecret_IsStoredEncrypted_AndSurvivesAnUpdateWithWhatWasRead()
    {
        var read = await Acl.MustAsync("GET", $"/v1/acl/auth-method/{Method}");
        var written = await Acl.MustAsync("PUT", $"/v1/acl/auth-method/{Method}", read.Text);

        Assert.All([read, written], reply => Assert.Equal("<hidden>", reply.Json.GetProperty("Config").Text("OIDCClientSecret")));
        Assert.DoesNotContain("s3cret", Acl.Server.Server.State.Acl.AuthMethod(Method)!.Config, StringComparison.Ordinal);
        AssertOk(await LogInAsync());
    }

    [Fact]
    public async Task ClientKey_InAnySpelling_IsStoredEncryptedAndNeverReturned()
    {
        using var key = RSA.Create(2048);
        string Config(string pem) =>
            JsonSerializer.Serialize(new { OIDCClientSecret = "", oidcclientassertion = new { privatekey = new { pemkey = pem } } });

        var written = AssertOk(await WriteMethodAsync(Config(key.ExportPkcs8PrivateKeyPem())));

        var stored = Acl.Server.Server.State.Acl.AuthMethod(Method)!.Config;
        Assert.DoesNotContain("PRIVATE KEY", written.Text + stored, StringComparison.Ordinal);
        AssertOk(await WriteMethodAsync(Config("<hidden>")));
        AssertError(await WriteMethodAsync(Config(key.ExportSubjectPublicKeyInfoPem())), 400, "RSA private key");
    }

    [Fact]
    public async Task List_ForAnyone_HasOnlyTheNamesOfOidcMethods()
    {
        using var signer = new TestKit.TestJwt();
        await Acl.MustAsync("PUT", "/v1/acl/auth-method", $$"""{"Name":"ci","Type":"jwt","Config":{{signer.Config()}}}""");

        var list = AssertOk(await Acl.AsAsync("an expired token", "GET", "/v1/internal/ui/oidc-auth-methods"));

        Assert.Equal($$"""[{"Name":"{{Method}}","DisplayName":""}]""", list.Text);
        AssertError(await PostAsync("device-auth", new { AuthMethod = "ci" }), 400, "is not of type oidc");
    }
}
