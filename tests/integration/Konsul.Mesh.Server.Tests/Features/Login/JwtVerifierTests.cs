using System.Text.Json;
using System.Text.Json.Nodes;
using Konsul.Mesh.Model.Filtering;
using Konsul.Mesh.Server.Features.Login;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Features.Login;

public sealed class JwtVerifierTests
{
    private const string Claims = """{"iss":"issuer","aud":["other","konsul"],"exp":1000,"sub":"alice","team":{"name":"shop"},"groups":["dev","ops"]}""";
    private static readonly DateTimeOffset Now = DateTimeOffset.UnixEpoch.AddSeconds(900);

    /// <summary>Shared, because generating its RSA key takes longer than any of these tests.</summary>
    private static readonly TestJwt Signer = new();

    [Theory]
    [InlineData("RS256")]
    [InlineData("PS384")]
    [InlineData("ES256")]
    public void Verify_SignedByAKeyOfTheMethod_ReturnsTheIdentity(string algorithm) => Assert.Equal(
        """{"value":{"team":"shop","user":"alice"},"list":{"groups":["dev","ops"]}}""",
        JwtVerifier.Verify(Signer.Sign(algorithm, Claims), JwtConfig.Parse(Signer.Config()), Now).ToJsonString());

    [Theory]
    [InlineData("/https:~1~1example.com~1app/team", "shop")]
    [InlineData("a/b", "name")]
    [InlineData("/~01", "tilde")]
    [InlineData("/list/1/0", "second")]
    [InlineData("/list/01/0", null)]
    [InlineData("/list/2", null)]
    [InlineData("/list/-", null)]
    public void Verify_ClaimMapping_IsANameOrAJsonPointer(string selector, string? expected)
    {
        var config = JsonNode.Parse(Signer.Config())!;
        config["ClaimMappings"] = new JsonObject { [selector] = "x" };
        var token = Signer.Sign("RS256", """
            {"iss":"issuer","aud":"konsul","exp":1000,
             "https://example.com/app":{"team":"shop"},"a/b":"name","~1":"tilde","list":["first",{"0":"second"}]}
            """);

        Assert.Equal(expected, (string?)JwtVerifier.Verify(token, JwtConfig.Parse(config.ToJsonString()), Now)["value"]!["x"]);
    }

    [Theory]
    [InlineData("\"pager\" in value", false)]
    [InlineData("\"pager\" not in value", true)]
    [InlineData("\"pagers\" in list", false)]
    [InlineData("\"user\" in value", true)]
    [InlineData("value.pager == \"\" and value.pager is empty and list.pagers is empty", true)]
    [InlineData("\"ops\" not in list.pagers", true)]
    public void Selector_OfAMappedClaimThatIsAbsent_FindsNoKey(string selector, bool matches)
    {
        var config = JsonNode.Parse(Signer.Config())!;
        (config["ClaimMappings"]!["pager"], config["ListClaimMappings"]!["pagers"]) = ("pager", "pagers");

        var identity = JwtVerifier.Verify(Signer.Sign("RS256", Claims), JwtConfig.Parse(config.ToJsonString()), Now);

        Assert.Equal(matches, FilterParser.Parse(selector)(JsonElement.Parse(identity.ToJsonString())));
    }

    [Theory]
    [InlineData("none", Claims, "not signed by a trusted key")]
    [InlineData("HS256", Claims, "not signed by a trusted key")]
    [InlineData("RS256", """{"iss":"other","aud":"konsul","exp":1000}""", "issuer")]
    [InlineData("RS256", """{"iss":"issuer","aud":"other","exp":1000}""", "audience")]
    [InlineData("RS256", """{"iss":"issuer","exp":1000}""", "audience")]
    [InlineData("RS256", """{"iss":"issuer","aud":"konsul"}""", "expired")]
    [InlineData("RS256", """{"iss":"issuer","aud":"konsul","exp":840}""", "expired")]
    [InlineData("RS256", """{"iss":"issuer","aud":"konsul","exp":9999,"nbf":961}""", "not valid yet")]
    [InlineData("RS256", "[]", "not a signed JWT")]
    [InlineData("RS256", "x", "not a signed JWT")]
    public void Verify_Invalid_IsRefusedWithTheReason(string algorithm, string claims, string part) => Assert.Contains(
        part,
        Assert.Throws<LoginRefusedException>(() => JwtVerifier.Verify(Signer.Sign(algorithm, claims), JwtConfig.Parse(Signer.Config()), Now)).Message,
        StringComparison.Ordinal);

    [Fact]
    public void Verify_NoBoundAudiences_AcceptsOnlyAJwtWithoutAnAudience()
    {
        var config = JwtConfig.Parse($$"""{"JWKS":{{Signer.KeySet}}}""");

        Assert.NotEmpty(JwtVerifier.Verify(Signer.Sign("ES256", """{"exp":1000}"""), config, Now));
        var denial = Assert.Throws<LoginRefusedException>(() => JwtVerifier.Verify(Signer.Sign("ES256", Claims), config, Now));
        Assert.Contains("BoundAudiences", denial.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Verify_ChangedAfterSigning_IsRefused()
    {
        var (good, other) = (Signer.Sign("RS256", Claims).Split('.'), Signer.Sign("RS256", Claims.Replace("alice", "admin", StringComparison.Ordinal)).Split('.'));

        foreach (var token in new[] { $"{good[0]}.{other[1]}.{good[2]}", $"{good[0]}.{good[1]}", "", "a.b.c", new string('a', 100_000) })
            Assert.Throws<LoginRefusedException>(() => JwtVerifier.Verify(token, JwtConfig.Parse(Signer.Config()), Now));
    }

    [Fact]
    public void Verify_AlgorithmThatIsNotListed_IsRefused() => Assert.Throws<LoginRefusedException>(
        () => JwtVerifier.Verify(Signer.Sign("ES256", Claims), JwtConfig.Parse(Signer.Config(",\"JWTSupportedAlgs\":[\"RS256\"]")), Now));

    [Theory]
    [InlineData("{}")]
    [InlineData("""{"JWTValidationPubKeys":["x"]}""")]
    [InlineData("""{"JWKS":"{}"}""")]
    [InlineData("""{"JWKS":"[]"}""")]
    [InlineData("""{"JWKS":{"keys":[{"kty":"EC","crv":"P-1","x":"","y":""}]}}""")]
    [InlineData("""{"JWKSURL":"http://keys.invalid"}""")]
    [InlineData("""{"JWKSURL":"https://keys.invalid","JWKSCACert":"x"}""")]
    [InlineData("""{"JWKSURL":"https://keys.invalid","OIDCDiscoveryURL":"https://keys.invalid"}""")]
    [InlineData("""{"JWKSURL":"https://keys.invalid","OIDCDiscoveryCACert":"x"}""")]
    [InlineData("""{"OIDCDiscoveryURL":"https://keys.invalid/.well-known/openid-configuration"}""")]
    public void Parse_ConfigWithoutAKeyThatCanBeRead_IsRefused(string config) => Assert.Throws<FormatException>(() => JwtConfig.Parse(config));
}
