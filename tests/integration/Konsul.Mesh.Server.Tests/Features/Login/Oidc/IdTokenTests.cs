using Konsul.Mesh.Server.Tests.Features.Acl;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Features.Login.Oidc;

public sealed class IdTokenTests(OidcServer server) : OidcTest(server)
{
    [Theory]
    [InlineData("""{"nonce":"other"}""", "nonce is not the one of this login")]
    [InlineData("""{"nonce":null}""", "nonce is not the one of this login")]
    [InlineData("""{"iss":"https://other.invalid"}""", "wrong issuer")]
    [InlineData("""{"aud":"other"}""", "another audience")]
    [InlineData("""{"aud":null}""", "another audience")]
    [InlineData("""{"aud":["konsul","other"],"azp":"other"}""", "issued to another client")]
    [InlineData("""{"exp":1}""", "has expired")]
    [InlineData("""{"sub":null}""", "no subject")]
    [InlineData("""{"groups":["dev","contractors"]}""", "no binding rule matches this identity (alice@example.com)")]
    [InlineData("""{"groups":null,"_claim_names":{"groups":"src1"}}""", "_claim_names")]
    public async Task Login_IdTokenIsNotAcceptable_IsRefusedWithTheCause(string claims, string cause)
    {
        Change(Provider.Claims, claims);

        AssertError(await LogInAsync(), 403, cause);
    }

    [Theory]
    [InlineData("""{"BoundAudiences":["api"]}""", "BoundAudiences")]
    [InlineData("""{"JWTSupportedAlgs":["RS256"]}""", "not signed by a trusted key")]
    public async Task Login_SettingExcludesTheToken_IsRefused(string config, string cause)
    {
        AssertOk(await WriteMethodAsync(config));

        AssertError(await LogInAsync(), 403, cause);
    }

    [Fact]
    public async Task Login_WithinBoundAudiencesAndLeeway_Succeeds()
    {
        var fiveMinutesAgo = Server.Time.GetUtcNow().AddMinutes(-5).ToUnixTimeSeconds();
        Change(Provider.Claims, $$"""{"aud":["konsul","api"],"azp":"konsul","exp":{{fiveMinutesAgo}}}""");
        AssertOk(await WriteMethodAsync("""{"BoundAudiences":["api"],"ClockSkewLeeway":"10m"}"""));

        AssertOk(await LogInAsync());
    }

    [Theory]
    [InlineData("""{"sub":"u-1","groups":["contractors"]}""", "no binding rule matches")]
    [InlineData("""{"sub":"u-1","_claim_names":{"groups":"src1"}}""", "_claim_names")]
    [InlineData("""{"sub":"u-2","groups":["dev"]}""", "about another subject")]
    public async Task Login_GroupsAreOnlyInUserInfo_TheyCount(string userInfo, string cause)
    {
        Change(Provider.Claims, """{"groups":null}""");
        Change(Provider.UserInfo, userInfo);

        AssertError(await LogInAsync(), 403, cause);
    }

    [Fact]
    public async Task Login_UserInfoFails_IsUnavailableOnlyIfAMappedClaimIsLacking()
    {
        Provider.Faults["userinfo"] = MockProvider.Saying(500, "");

        Change(Provider.Claims, """{"email":null}""");
        Assert.Equal("u-1", AssertOk(await LogInAsync()).Json.Text("Username"));

        Change(Provider.Claims, """{"groups":null}""");
        AssertError(await LogInAsync(), 503, "lacks the claim \"groups\", and the provider's UserInfo endpoint responded with status 500");
    }

    [Fact]
    public async Task VerboseLogging_WritesTheClaims_OnlyWhileItIsOn()
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, "/v1/agent/monitor");
        request.Headers.Add("X-Consul-Token", AclServer.Root);
        using var monitor = await Acl.Server.Client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        using var log = new StreamReader(await monitor.Content.ReadAsStreamAsync());

        AssertOk(await LogInAsync());
        AssertOk(await WriteMethodAsync("""{"VerboseOIDCLogging":true}"""));
        Change(Provider.Claims, """{"department":"treasury"}""");
        AssertOk(await LogInAsync());

        var line = "";
        while (!line.Contains("Claims in the ID token", StringComparison.Ordinal))
            line = (await log.ReadLineAsync().WaitAsync(Eventually.DefaultTimeout))!;
        Assert.Contains("treasury", line, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("""{"login":"al"}""", "{}", "al")]
    [InlineData("""{"email_verified":false,"preferred_username":"alice"}""", "{}", "alice")]
    [InlineData("""{"email_verified":"false"}""", "{}", "u-1")]
    [InlineData("""{"email":null,"upn":"alice@corp"}""", "{}", "alice@corp")]
    [InlineData("""{"email":null}""", """{"email":"info@example.com"}""", "info@example.com")]
    [InlineData("""{"email":"Zoë \"<b>\"\n+@example.com"}""", "{}", "Zoë \"<b>\"?+@example.com")]
    public async Task Login_NamesThePerson(string claims, string userInfo, string expected)
    {
        AssertOk(await WriteMethodAsync("""{"ClaimMappings":{"login":"username"}}"""));
        Change(Provider.Claims, claims);
        Change(Provider.UserInfo, userInfo);

        Assert.Equal(expected, AssertOk(await LogInAsync()).Json.Text("Username"));
    }
}
