using System.Net;
using System.Text.Json;
using Konsul.Mesh.Server.Tests.Features.Acl;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Features.Login.Oidc;

/// <summary>What a caller can do before a login, and what the token does after it.</summary>
public sealed class OidcAccessTests(OidcServer server) : OidcTest(server)
{
    [Fact]
    public async Task AnonymousRequests_OnANewClusterWithAPublicClient_AddNothingToTheLog()
    {
        await using var fresh = new OidcServer();
        await fresh.InitializeAsync();
        var config = Provider.Config();
        config.Remove("OIDCClientSecret");
        await fresh.Acl.MustAsync("PUT", "/v1/acl/auth-method", $$"""{"Name":"sso","Type":"oidc","Config":{{config}}}""");
        const string Device = """{"device_code":"d","user_code":"u","verification_uri":"https://a.invalid"}""";
        Provider.Faults["device"] = MockProvider.Saying(200, Device);
        Provider.Faults["token"] = MockProvider.Saying(400, """{"error":"authorization_pending"}""");
        var before = fresh.Acl.Server.Server.StateIndex;

        var address = await SendAsync("auth-url", new { AuthMethod = "sso", RedirectURI = MockProvider.RedirectUri });
        var (state, code) = Provider.Authorize(address.Json.Text("AuthURL"));
        var callback = await SendAsync("callback", new { AuthMethod = "sso", State = state, Code = code });
        var device = await SendAsync("device-auth", new { AuthMethod = "sso" });
        var poll = await SendAsync("device-token", new { AuthMethod = "sso", State = device.Json.Text("State") });

        Assert.Equal((HttpStatusCode.Forbidden, HttpStatusCode.Accepted), (callback.Status, poll.Status));
        Assert.Equal(before, fresh.Acl.Server.Server.StateIndex);

        Task<Reply> SendAsync(string step, object body) =>
            fresh.Acl.AsAsync(null, "POST", $"/v1/acl/oidc/{step}", JsonSerializer.Serialize(body));
    }

    [Fact]
    public async Task AuthUrl_LargeMetadata_IsRefused() =>
        AssertError(await AuthUrlAsync(meta: new { note = new string('x', 300) }), 400, "Meta must not be longer");

    [Fact]
    public async Task BearerLogin_WithAnOidcMethod_IsRefused()
    {
        var login = JsonSerializer.Serialize(new { AuthMethod = Method, BearerToken = "a.b.c" });

        AssertError(await Acl.AsAsync(null, "POST", "/v1/acl/login", login), 403, "takes a login in a browser");
    }

    [Fact]
    public async Task Token_HasTheRulesGrantsAndNoMore_UntilItExpires()
    {
        var token = await TokenAsync();

        AssertOk(await WriteEntryAsync(token, "shop-a"));
        AssertError(await WriteEntryAsync(token, "billing"), 403, "lacks permission");
        AssertError(await Acl.AsAsync(token, "GET", $"/v1/acl/auth-method/{Method}"), 403, "lacks permission");
        Server.Time.Advance(TimeSpan.FromHours(1));
        AssertError(await WriteEntryAsync(token, "shop-a"), 403, "ACL not found");
    }

    [Fact]
    public async Task HistoryAndRollouts_NameThePerson_AfterTheTokenIsGone()
    {
        var token = await TokenAsync();
        AssertOk(await WriteEntryAsync(token, "shop-b"));
        const string Guarded = """{"Entries":[{"Kind":"service-defaults","Name":"shop-b","Protocol":"http","Meta":{"a":"b"}}]}""";
        var id = AssertOk(await Acl.AsAsync(token, "POST", "/v1/mesh/rollouts", Guarded)).Json.Text("ID");
        AssertOk(await Acl.AsAsync(token, "POST", "/v1/acl/logout"));
        Assert.Matches("\"username\":\"alice@example.com\".*config:service-defaults/shop-b", await File.ReadAllTextAsync(Server.AuditFile));
        await Acl.MustAsync("POST", $"/v1/mesh/rollout/{id}?action=abort");

        var colleague = await TokenAsync();
        var rollout = AssertOk(await Acl.AsAsync(colleague, "GET", $"/v1/mesh/rollout/{id}")).Json;

        Assert.Equal("alice@example.com", rollout.Text("Username"));
        Assert.Equal(["alice@example.com", "alice@example.com", ""], await AuthorsAsync(colleague, "shop-b"));
    }

    [Fact]
    public async Task History_TokenOnlyClaimsAUsername_NamesNobody()
    {
        using var signer = new TestJwt();
        await Acl.MustAsync("PUT", "/v1/acl/auth-method", $$"""{"Name":"ci","Type":"jwt","Config":{{signer.Config()}}}""");
        await Acl.MustAsync("PUT", "/v1/acl/binding-rule", """{"AuthMethod":"ci","BindType":"policy","BindName":"developer"}""");
        var jwt = signer.Sign("ES256", """{"iss":"issuer","aud":"konsul","exp":9999999999}""");
        var login = JsonSerializer.Serialize(new { AuthMethod = "ci", BearerToken = jwt, Meta = new { username = "alice@example.com" } });
        var token = AssertOk(await Acl.AsAsync(null, "POST", "/v1/acl/login", login)).Json.Text("SecretID");

        AssertOk(await WriteEntryAsync(token, "shop-c"));

        Assert.Equal([""], await AuthorsAsync(AclServer.Root, "shop-c"));
    }

    private async Task<string> TokenAsync() => AssertOk(await LogInAsync()).Json.Text("SecretID");

    private Task<Reply> WriteEntryAsync(string token, string name) =>
        Acl.AsAsync(token, "PUT", "/v1/config", $$"""{"Kind":"service-defaults","Name":"{{name}}","Protocol":"http"}""");

    /// <returns>Oldest first.</returns>
    private async Task<IEnumerable<string>> AuthorsAsync(string token, string name)
    {
        var revisions = AssertOk(await Acl.AsAsync(token, "GET", $"/v1/mesh/history/service-defaults/{name}")).Json.EnumerateArray();
        return revisions.OrderBy(revision => revision.GetProperty("Revision").GetInt64()).Select(revision => revision.Text("Username"));
    }
}
