using System.Net;
using System.Text.Json;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Functional;

/// <summary><c>/v1/acl</c> as its clients see it, and what tokens then may do.</summary>
public sealed class AclApiTests : IAsyncLifetime
{
    private const string Management = "11111111-2222-3333-4444-555555555555";
    private const string NotFound = "ACL not found";
    private TestServer _server = null!;

    public async ValueTask InitializeAsync() => _server = await TestServer.StartAsync(change: s => s with { ManagementToken = Management });

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Fact]
    public async Task Token_WithAPolicy_MayDoWhatItSaysUntilItIsDeleted()
    {
        var policy = await MustAsync("PUT", "/v1/acl/policy", """{"Name":"app","Rules":"key_prefix \"app/\" { policy = \"write\" }"}""");
        var token = await MustAsync("PUT", "/v1/acl/token", """{"Description":"d","Policies":[{"Name":"app"}]}""");
        var secret = token.Text("SecretID");

        Assert.Equal(HttpStatusCode.OK, (await AsAsync(secret, "PUT", "/v1/kv/app/x", "1")).Status);
        var refused = await AsAsync(secret, "PUT", "/v1/kv/other", "1");
        Assert.Equal(
            (HttpStatusCode.Forbidden, $"Permission denied: token with AccessorID '{token.Text("AccessorID")}' lacks permission 'key:write' on \"other\""),
            (refused.Status, refused.Text));

        await MustAsync("PUT", $"/v1/acl/policy/{policy.Text("ID")}", """{"Name":"app","Rules":"key_prefix \"\" { policy = \"write\" }"}""");
        Assert.Equal(HttpStatusCode.OK, (await AsAsync(secret, "PUT", "/v1/kv/other", "1")).Status);

        await MustAsync("DELETE", $"/v1/acl/token/{token.Text("AccessorID")}");
        Assert.Equal((HttpStatusCode.Forbidden, NotFound), Answer(await AsAsync(secret, "GET", "/v1/kv/app/x")));
    }

    [Fact]
    public async Task Token_Self_ReadUpdateClone_KeepWhatIsNotGiven()
    {
        var self = await MustAsync("GET", "/v1/acl/token/self");
        Assert.Equal((Management, "global-management"), (self.Text("SecretID"), self.GetProperty("Policies")[0].Text("Name")));

        var clone = await MustAsync("PUT", $"/v1/acl/token/{self.Text("AccessorID")}/clone", """{"Description":"copy"}""");
        Assert.Equal("copy", clone.Text("Description"));
        Assert.NotEqual(Management, clone.Text("SecretID"));

        // Clients send back what they read.
        var updated = await MustAsync("PUT", $"/v1/acl/token/{clone.Text("AccessorID")}", clone.GetRawText().Replace("copy", "changed", StringComparison.Ordinal));
        Assert.Equal(("changed", clone.Text("SecretID")), (updated.Text("Description"), updated.Text("SecretID")));
        Assert.Equal(3, (await MustAsync("GET", "/v1/acl/tokens")).GetArrayLength());
        Assert.Equal(HttpStatusCode.BadRequest, (await AsAsync(clone.Text("SecretID"), "DELETE", $"/v1/acl/token/{clone.Text("AccessorID")}")).Status);
    }

    [Fact]
    public async Task Token_ReadByOneThatMayOnlyReadAcls_HidesSecrets()
    {
        await MustAsync("PUT", "/v1/acl/policy", """{"Name":"look","Rules":"acl = \"read\""}""");
        var reader = (await MustAsync("PUT", "/v1/acl/token", """{"Policies":[{"Name":"look"}]}""")).Text("SecretID");

        var tokens = (await AsAsync(reader, "GET", "/v1/acl/tokens")).Json;

        Assert.All(tokens.EnumerateArray(), t => Assert.Equal("<hidden>", t.Text("SecretID")));
        Assert.Equal(HttpStatusCode.Forbidden, (await AsAsync(reader, "PUT", "/v1/acl/token", "{}")).Status);
    }

    [Theory]
    [InlineData("PUT", "/v1/acl/policy", """{"Name":"a b","Rules":""}""", 400, "invalid Name")]
    [InlineData("PUT", "/v1/acl/policy", """{"Name":"a","Rules":"keys \"\" {}"}""", 400, "Failed to parse ACL rules: unknown ACL resource \"keys\"")]
    [InlineData("PUT", "/v1/acl/policy", """{"Name":"global-management","Rules":"{}"}""", 400, "already exists")]
    [InlineData("DELETE", "/v1/acl/policy/00000000-0000-0000-0000-000000000002", "", 400, "not permitted on the builtin builtin/global-read-only policy")]
    [InlineData("GET", "/v1/acl/tokens?servicename=a&authmethod=b", "", 400, "can only filter by one of")]
    [InlineData("PUT", "/v1/acl/policy", """{"ID":"x","Name":"a"}""", 400, "Cannot specify the ID when creating a new policy")]
    [InlineData("PUT", "/v1/acl/policy/x", """{"ID":"y","Name":"a"}""", 400, "do not match")]
    [InlineData("PUT", "/v1/acl/policy/x", """{"Name":"a","Rules":"{}"}""", 404, "")]
    [InlineData("GET", "/v1/acl/policy/x", null, 404, "Requested policy does not exist: ACL not found")]
    [InlineData("DELETE", "/v1/acl/policy/x", null, 404, "Cannot find policy to delete")]
    [InlineData("DELETE", "/v1/acl/policy/00000000-0000-0000-0000-000000000001", null, 400, "builtin")]
    [InlineData("GET", "/v1/acl/role/name/x", null, 404, "Requested role does not exist: ACL not found")]
    [InlineData("GET", "/v1/acl/token/x", null, 403, "token does not exist: ACL not found")]
    [InlineData("PUT", "/v1/acl/token", """{"Policies":[{"Name":"none"}]}""", 400, "No such ACL policy with name \"none\"")]
    [InlineData("PUT", "/v1/acl/token", """{"SecretID":"short"}""", 400, "not a valid UUID")]
    [InlineData("PUT", "/v1/acl/token", """{"SecretID":"00000000-0000-0000-0000-000000000009"}""", 400, "reserved")]
    [InlineData("PUT", "/v1/acl/token", """{"SecretID":"11111111-2222-3333-4444-555555555555"}""", 400, "in use")]
    [InlineData("PUT", "/v1/acl/token", """{"ExpirationTTL":"1s"}""", 400, "less than 1m0s")]
    [InlineData("PUT", "/v1/acl/token", """{"ServiceIdentities":[{"ServiceName":"a\" {"}]}""", 400, "invalid name")]
    [InlineData("PUT", "/v1/acl/token", """{"TemplatedPolicies":[{"TemplateName":"none"}]}""", 400, "no such ACL templated policy")]
    [InlineData("DELETE", "/v1/acl/token/00000000-0000-0000-0000-000000000002", null, 400, "anonymous")]
    [InlineData("PUT", "/v1/acl/auth-method", """{"Name":"m","Type":"aws-iam"}""", 400, "expected jwt, kubernetes, ldap or oidc")]
    [InlineData("PUT", "/v1/acl/auth-method", """{"Name":"m","Type":"jwt","Config":{}}""", 400, "JWTValidationPubKeys or JWKS is required")]
    [InlineData("PUT", "/v1/acl/binding-rule", """{"AuthMethod":"none","BindName":"a"}""", 400, "cannot find auth method")]
    [InlineData("PUT", "/v1/acl/bootstrap", "", 403, "Permission denied: ACL bootstrap no longer allowed (reset index: ")]
    public async Task Send_InvalidRequest_GetsConsulsErrorText(string method, string path, string? body, int status, string part)
    {
        var reply = await AsAsync(Management, method, path, body);

        Assert.True(status == (int)reply.Status, $"{(int)reply.Status} {reply.Text}");
        Assert.Contains(part, reply.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Role_WithAServiceIdentity_GivesItsTokensTheServicesRights()
    {
        await MustAsync("PUT", "/v1/acl/role", """{"Name":"web","ServiceIdentities":[{"ServiceName":"web"}],"TemplatedPolicies":[{"TemplateName":"builtin/dns"}]}""");
        var token = await MustAsync("PUT", "/v1/acl/token", """{"Roles":[{"Name":"web"}]}""");
        var templated = await MustAsync("PUT", "/v1/acl/token", """{"TemplatedPolicies":[{"TemplateName":"builtin/service","TemplateVariables":{"Name":"x"}}]}""");
        Assert.Equal("x", templated.GetProperty("TemplatedPolicies")[0].GetProperty("TemplateVariables").Text("name"));

        var allowed = await AsAsync(token.Text("SecretID"), "POST", "/v1/internal/acl/authorize", """
            [{"Resource":"service","Access":"write","Segment":"web"},{"Resource":"service","Access":"write","Segment":"api"},
             {"Resource":"query","Access":"read","Segment":"q"},{"Resource":"operator","Access":"read"}]
            """);

        Assert.Equal([true, false, true, false], allowed.Json.EnumerateArray().Select(a => a.GetProperty("Allow").GetBoolean()));
        var expanded = await MustAsync("GET", $"/v1/acl/token/{token.Text("AccessorID")}?expanded");
        Assert.Equal((2, 1), (expanded.GetProperty("ExpandedPolicies").GetArrayLength(), expanded.GetProperty("ExpandedRoles").GetArrayLength()));
    }

    [Fact]
    public async Task Anonymous_GivenAPolicy_AppliesToRequestsWithoutAToken()
    {
        await MustAsync("PUT", "/v1/acl/policy", """{"Name":"see","Rules":"key_prefix \"open/\" { policy = \"read\" }"}""");
        Assert.Equal(HttpStatusCode.Forbidden, (await _server.GetAsync("/v1/kv/open/a")).Status);

        await MustAsync("PUT", "/v1/acl/token/00000000-0000-0000-0000-000000000002", """{"Policies":[{"Name":"see"}]}""");

        Assert.Equal(HttpStatusCode.NotFound, (await _server.GetAsync("/v1/kv/open/a")).Status);
    }

    [Fact]
    public async Task Bootstrap_WithoutAnInitialToken_WorksOnceAndAgainWithTheResetIndex()
    {
        await using var server = await TestServer.StartAsync(change: s => s with { AclEnabled = true });
        var early = await server.SendAsync("GET", "/v1/acl/tokens", null, ("X-Consul-Token", "root"));
        Assert.Equal("ACL system must be bootstrapped before making any requests that require authorization: ACL not found", early.Text);
        var first = await server.MustPutAsync("/v1/acl/bootstrap");
        Assert.Equal(first.Json.Text("SecretID"), first.Json.Text("ID"));
        var second = await server.PutAsync("/v1/acl/bootstrap");
        Assert.Equal(HttpStatusCode.Forbidden, second.Status);

        var index = new string([.. second.Text.Where(char.IsAsciiDigit)]);
        await File.WriteAllTextAsync(Path.Combine(server.DataDirectory, "acl-bootstrap-reset"), index, TestContext.Current.CancellationToken);
        var again = await server.MustPutAsync("/v1/acl/bootstrap", """{"BootstrapSecret":"2b778dd9-f5f1-6f29-b4b4-9a5fa948757a"}""");

        Assert.Equal("2b778dd9-f5f1-6f29-b4b4-9a5fa948757a", again.Json.Text("SecretID"));
        Assert.False(File.Exists(Path.Combine(server.DataDirectory, "acl-bootstrap-reset")));
        Assert.Equal(HttpStatusCode.OK, (await server.SendAsync("GET", "/v1/acl/tokens", null, ("X-Consul-Token", first.Json.Text("SecretID")))).Status);
    }

    [Fact]
    public async Task Acl_Off_EveryRouteSaysSo()
    {
        await using var server = await TestServer.StartAsync();

        foreach (var path in new[] { "/v1/acl/tokens", "/v1/acl/token/self", "/v1/acl/policies", "/v1/acl/roles", "/v1/acl/replication", "/v1/acl/auth-methods", "/v1/acl/binding-rules" })
            Assert.Equal((HttpStatusCode.Unauthorized, "ACL support disabled"), Answer(await server.GetAsync(path)));
        Assert.Equal((HttpStatusCode.Unauthorized, "ACL support disabled"), Answer(await server.PutAsync("/v1/acl/bootstrap")));
    }

    [Fact]
    public async Task Token_Expired_IsRejectedAndThenDeleted()
    {
        var time = new ManualTimeProvider();
        await using var server = await TestServer.StartAsync(time, change: s => s with { ManagementToken = Management, AclAllowsByDefault = true });
        var token = (await server.SendAsync("PUT", "/v1/acl/token", """{"ExpirationTTL":"2m"}""", ("X-Consul-Token", Management))).Json;
        Assert.Equal(HttpStatusCode.OK, (await server.SendAsync("PUT", "/v1/kv/a", "1", ("X-Consul-Token", token.Text("SecretID")))).Status);
        Assert.NotNull(server.Server.Store.View.Acl.Token(token.Text("AccessorID")));
        await server.UntilMeasuredAsync(1);

        time.Advance(TimeSpan.FromMinutes(2));

        Assert.Equal((HttpStatusCode.Forbidden, NotFound), Answer(await server.SendAsync("GET", "/v1/kv/a", null, ("X-Consul-Token", token.Text("SecretID")))));
        await Eventually.HoldsAsync("the leader takes it out", () => Task.FromResult(server.Server.Store.View.Acl.Token(token.Text("AccessorID")) is null));
    }

    [Fact]
    public async Task Default_Allow_LeavesAclsClosed()
    {
        await using var server = await TestServer.StartAsync(change: s => s with { ManagementToken = Management, AclAllowsByDefault = true });

        var put = await server.MustPutAsync("/v1/kv/a", "1");
        Assert.Equal("allow", put.Headers["X-Consul-Default-ACL-Policy"]);
        Assert.Equal(HttpStatusCode.Forbidden, (await server.GetAsync("/v1/acl/tokens")).Status);
    }

    private static (HttpStatusCode Status, string Text) Answer(Reply reply) => (reply.Status, reply.Text);

    private Task<Reply> AsAsync(string secret, string method, string path, string? body = null) => _server.SendAsync(method, path, body, ("X-Consul-Token", secret));

    private async Task<JsonElement> MustAsync(string method, string path, string? body = null)
    {
        var reply = await AsAsync(Management, method, path, body);
        Assert.True(reply.Status == HttpStatusCode.OK, $"{method} {path}: {(int)reply.Status} {reply.Text}");
        return reply.Json;
    }
}
