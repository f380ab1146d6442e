using System.Net;
using System.Text.Json;
using System.Text.Json.Nodes;
using Konsul.Mesh.Server.Tests.Features.Acl;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Features.Login;

/// <summary>A negated selector, or an intention that denies a group, must not be passed by a token that does not list its groups.</summary>
public sealed class IncompleteClaimTests(AclServer acl) : IClassFixture<AclServer>
{
    private const string NoContractor = "\"contractors\" not in list.groups";
    private static readonly TestJwt Signer = new();

    private readonly string _method = $"m{Guid.NewGuid():N}";

    /// <summary>The claims that a provider sends in place of all groups, and a word of the explanation.</summary>
    public static TheoryData<string, string> Incomplete => new()
    {
        { """{"_claim_names":{"groups":"src1"},"_claim_sources":{"src1":{"endpoint":"https://graph.invalid"}}}""", "_claim_names" },
        { """{"_claim_names":{"groups":"src1"},"groups":[]}""", "_claim_names" },
        { """{"hasgroups":true}""", "hasgroups" },
        { """{"hasgroups":"true"}""", "hasgroups" },
        { """{"groups:src1":{"endpoint":"https://graph.invalid"}}""", "groups:src1" },
        { $$"""{"jti":"ID.a","groups":{{Groups(100)}}}""", "Okta" },
        { $$"""{"jti":"AT.a","groups":{{Groups(100)}}}""", "Okta" },
    };

    public static TheoryData<string> Complete =>
    [
        "{}",
        """{"groups":["dev"],"hasgroups":true}""",
        """{"hasgroups":false}""",
        """{"groups":["dev"],"_claim_names":{"address":"src1"}}""",
        """{"_claim_names":"groups"}""",
        $$"""{"jti":"a","groups":{{Groups(100)}}}""",
        $$"""{"jti":"ID.a","groups":{{Groups(99)}}}""",
        $$"""{"jti":"ID.a","groups":{{Groups(101)}}}""",
    ];

    [Theory]
    [MemberData(nameof(Incomplete))]
    public async Task Login_GroupsAreIncomplete_IsRefusedWithTheCause(string claims, string cause)
    {
        var reply = await LoginAsync(claims, mapped: "groups");

        Assert.Equal(HttpStatusCode.Forbidden, reply.Status);
        Assert.Contains("the claim \"groups\"", reply.Text, StringComparison.Ordinal);
        Assert.Contains(cause, reply.Text, StringComparison.Ordinal);
    }

    [Theory]
    [MemberData(nameof(Complete))]
    public async Task Login_GroupsAreComplete_Succeeds(string claims) =>
        Assert.Equal(HttpStatusCode.OK, (await LoginAsync(claims, mapped: "groups")).Status);

    [Theory]
    [InlineData("/groups", HttpStatusCode.Forbidden)]
    [InlineData("/a~1b/0", HttpStatusCode.Forbidden)]
    [InlineData("teams", HttpStatusCode.OK)]
    public async Task Login_OnlyAMappedClaimMatters(string mapped, HttpStatusCode expected) =>
        Assert.Equal(expected, (await LoginAsync("""{"_claim_names":{"groups":"src1","a/b":"src1"}}""", mapped)).Status);

    [Theory]
    [MemberData(nameof(Incomplete))]
    public async Task Intention_GroupsAreIncomplete_MatchesTheDenial(string claims, string cause)
    {
        Assert.True(await IsAllowedAsync("""{"groups":["dev"]}"""));
        Assert.False(await IsAllowedAsync(claims), cause);
    }

    [Theory]
    [InlineData("\"contractors\" not in list.grups", "list.grups")]
    [InlineData("value.user == \"a\" or not (value.groups == \"b\")", "value.groups")]
    [InlineData("\"teem\" not in value", "value.teem")]
    [InlineData("\"team\" in value and \"dev\" in list.groups", null)]
    public async Task BindingRule_SelectorNamesNoMappedClaim_DrawsAWarning(string selector, string? unmapped)
    {
        await WriteMethodAsync("groups");

        var warning = (await WriteRuleAsync(selector)).Headers.GetValueOrDefault("X-Konsul-Warning");

        if (unmapped is null)
            Assert.Null(warning);
        else
            Assert.Contains($"uses {unmapped}, to which", warning, StringComparison.Ordinal);
    }

    [Fact]
    public async Task AuthMethod_LosesAMappingThatARuleUses_IsReportedUntilItIsBack()
    {
        await WriteMethodAsync("groups");
        await WriteRuleAsync(NoContractor);

        var reply = await WriteMethodAsync("groups", target: "teams");

        Assert.Contains("uses list.groups", reply.Headers.GetValueOrDefault("X-Konsul-Warning"), StringComparison.Ordinal);
        Assert.Contains(_method, (await acl.MustAsync("GET", "/v1/mesh/check")).Text, StringComparison.Ordinal);
        var operatorOnly = await acl.TokenAsync("operator = \"read\"");
        Assert.DoesNotContain("auth-methods", (await acl.AsAsync(operatorOnly, "GET", "/v1/mesh/check")).Text, StringComparison.Ordinal);

        await WriteMethodAsync("groups");
        Assert.DoesNotContain(_method, (await acl.MustAsync("GET", "/v1/mesh/check")).Text, StringComparison.Ordinal);
    }

    private static string Groups(int count) => JsonSerializer.Serialize(Enumerable.Range(0, count).Select(number => $"g{number}"));

    private async Task<Reply> LoginAsync(string claims, string mapped)
    {
        await WriteMethodAsync(mapped);
        await WriteRuleAsync(NoContractor);
        var payload = JsonNode.Parse(claims)!;
        payload["iss"] = "issuer";
        payload["aud"] = "konsul";
        payload["exp"] = 9999999999;
        var login = new { AuthMethod = _method, BearerToken = Signer.Sign("ES256", payload.ToJsonString()) };
        return await acl.AsAsync(null, "POST", "/v1/acl/login", JsonSerializer.Serialize(login));
    }

    private Task<Reply> WriteMethodAsync(string mapped, string target = "groups")
    {
        var config = JsonNode.Parse(Signer.Config())!;
        config["ListClaimMappings"] = new JsonObject { [mapped] = target };
        return acl.MustAsync("PUT", "/v1/acl/auth-method", JsonSerializer.Serialize(new { Name = _method, Type = "jwt", Config = config }));
    }

    private Task<Reply> WriteRuleAsync(string selector)
    {
        var rule = new { AuthMethod = _method, Selector = selector, BindType = "service", BindName = "staff" };
        return acl.MustAsync("PUT", "/v1/acl/binding-rule", JsonSerializer.Serialize(rule));
    }

    /// <summary>Asks <c>explain</c>, which runs the proxy's own matcher.</summary>
    private async Task<bool> IsAllowedAsync(string claims)
    {
        await acl.MustAsync("PUT", "/v1/config", """
            {"Kind":"jwt-provider","Name":"idp","Audiences":["*"],"JSONWebKeySet":{"Remote":{"URI":"https://idp.invalid/keys"}}}
            """);
        await acl.MustAsync("PUT", "/v1/config", """
            {"Kind":"service-intentions","Name":"marked","Sources":[{"Name":"web","Permissions":[
              {"Action":"deny","HTTP":{"PathPrefix":"/"},
               "JWT":{"Providers":[{"Name":"idp","VerifyClaims":[{"Path":["groups"],"Value":"contractors"}]}]}},
              {"Action":"allow","HTTP":{"PathPrefix":"/"},"JWT":{"Providers":[{"Name":"idp"}]}}]}]}
            """);
        var jwt = Uri.EscapeDataString($"idp={claims}");
        var explanation = await acl.MustAsync("GET", $"/v1/mesh/explain?source=web&destination=marked&path=/&jwt={jwt}");
        var step = explanation.Json.GetProperty("Steps").EnumerateArray().Single(step => step.Text("Name") == "intention");
        return step.Text("Status") != "error";
    }
}
