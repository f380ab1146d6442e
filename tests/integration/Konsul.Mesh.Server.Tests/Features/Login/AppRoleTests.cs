using System.Net;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Konsul.Mesh.Server.Features.Login.AppRole;
using Konsul.Mesh.Server.Tests.Features.Acl;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.TestKit;
using VaultSharp;
using VaultSharp.Core;
using VaultSharp.V1.AuthMethods.AppRole;
using VaultSharp.V1.AuthMethods.AppRole.Models;
using VaultSharp.V1.AuthMethods.Token;

namespace Konsul.Mesh.Server.Tests.Features.Login;

public sealed class AppRoleTests(AclServer acl) : IClassFixture<AclServer>
{
    private const string Roles = "/v1/auth/approle/role";
    private const string Policy = "builtin/global-read-only";
    private const string Invalid = """{"errors":["invalid role or secret ID"]}""";

    [Fact]
    public async Task VaultCli_ManagesARoleAndLogsIn()
    {
        using var vault = new VaultCli(acl.Server);
        await vault.RunAsync(
            AclServer.Root, "write", "auth/approle/role/CLI", $"token_policies={Policy}", "token_ttl=20m", "secret_id_ttl=1h");
        var roleId = (await vault.RunAsync(AclServer.Root, "read", "auth/approle/role/cli/role-id"))!["data"]!["role_id"];
        var secretId = (await vault.RunAsync(AclServer.Root, "write", "-f", "auth/approle/role/cli/secret-id"))!["data"]!["secret_id"];

        var auth = (await vault.RunAsync(null, "write", "auth/approle/login", $"role_id={roleId}", $"secret_id={secretId}"))!["auth"]!;

        Assert.Equal((1200, Policy, "cli"), ((int)auth["lease_duration"]!, $"{auth["policies"]![0]}", $"{auth["metadata"]!["role_name"]}"));
        Assert.Equal("marked value", (await acl.AsAsync($"{auth["client_token"]}", "GET", "/v1/kv/marked?raw")).Text);
        Assert.Contains("\"cli\"", $"{await vault.RunAsync(AclServer.Root, "list", "auth/approle/role")}", StringComparison.Ordinal);
        Assert.Equal($"{auth["accessor"]}", $"{(await vault.RunAsync(null, "login", $"{auth["client_token"]}"))!["auth"]!["accessor"]}");
    }

    [Fact]
    public async Task VaultSharp_ManagesARoleLogsInAndRevokes()
    {
        var address = acl.Server.Client.BaseAddress!.ToString();
        var roles = new VaultClient(new VaultClientSettings(address, new TokenAuthMethodInfo(AclServer.Root))).V1.Auth.AppRole;
        await roles.WriteRoleAsync("sharp", new AppRoleRoleModel { Policies = [Policy], SecretIdNumberOfUses = 2 });
        Assert.Equal(2, (await roles.ReadRoleAsync("sharp")).Data.SecretIdNumberOfUses);
        var (roleId, secretId) = (await roles.GetRoleIdAsync("sharp"), await roles.PullNewSecretIdAsync("sharp"));
        var method = new AppRoleAuthMethodInfo(roleId.Data.RoleId, secretId.Data.SecretId);
        var tokens = new VaultClient(new VaultClientSettings(address, method)).V1.Auth.Token;

        Assert.Equal([Policy], (await tokens.LookupSelfAsync()).Data.Policies);
        await tokens.RevokeSelfAsync();

        Assert.Equal(HttpStatusCode.Forbidden, (await Assert.ThrowsAsync<VaultApiException>(tokens.LookupSelfAsync)).HttpStatusCode);
    }

    [Fact]
    public async Task Login_RecordsPlantedThroughTheFirstRelease_GrantNothing()
    {
        var role = new StoredRole("planted-id", ["global-management"], default, default, default, 0);
        var secret = new StoredSecretId("accessor", default, null, 0, [], new byte[64]);
        await acl.Server.Server.Log.ProposeAsync(
            CommandCodec.Encode(new Batch
            {
                Commands =
                [
                    AppRoleJson.Roles.Write(role, "planted"), AppRoleJson.RoleNames.Write("planted", role.RoleId),
                    AppRoleJson.Secrets.Write(secret, AppRoleJson.SecretKey(role, "known")),
                ],
            }),
            CancellationToken.None);

        var reply = await acl.Server.SendAsync("POST", "/v1/auth/approle/login", """{"role_id":"planted-id","secret_id":"known"}""");

        Assert.Equal("""{"errors":["The encrypted value is damaged, or has an unknown format version"]}""", reply.Text);
    }

    [Fact]
    public async Task Login_LimitedSecretIdOnThreeServers_IsUsedExactlyThatOften()
    {
        await using var cluster = new ThreeServers();
        await Task.WhenAll(Enumerable.Range(0, 3).Select(i => cluster.StartAsync(i, s => s with { ManagementToken = AclServer.Root })));
        await Eventually.HoldsAsync(
            "the token is stored", async () => (await SendAsync(cluster[0], "GET", "/v1/acl/token/self")).Status == HttpStatusCode.OK);
        var roleId = await CreateAsync(cluster[0], "race");

        foreach (var uses in new[] { 1, 4 })
        {
            var secretId = (await GenerateAsync(cluster[0], "race", $$"""{"num_uses":{{uses}},"ttl":"1h"}""")).Text("secret_id");
            var replies = await Task.WhenAll(Enumerable.Range(0, 12).Select(i => LoginAsync(cluster[i % 3], roleId, secretId)));
            Assert.Equal((uses, 12 - uses), (replies.Count(r => r.Status == HttpStatusCode.OK), replies.Count(r => r.Text == Invalid)));
        }

        Assert.Equal(5, (await SendAsync(cluster[0], "GET", "/v1/acl/tokens?authmethod=approle")).Json.GetArrayLength());
    }

    [Fact]
    public async Task SecretIdAndToken_Expire()
    {
        var time = new ManualTimeProvider();
        await using var server = await TestServer.StartAsync(time, change: s => s with { ManagementToken = AclServer.Root });
        var roleId = await CreateAsync(server, "brief", ""","secret_id_ttl":"10m","secret_id_num_uses":5,"token_max_ttl":60""");
        var secretId = (await GenerateAsync(server, "brief")).Text("secret_id");
        var token = (await LoginAsync(server, roleId, secretId)).Json.GetProperty("auth").Text("client_token");
        Task<Reply> SelfAsync() => server.SendAsync("GET", "/v1/auth/token/lookup-self", null, ("X-Vault-Token", token));
        Assert.Equal(60, (await SelfAsync()).Json.GetProperty("data").GetProperty("ttl").GetInt32());
        await server.UntilMeasuredAsync(2);

        time.Advance(TimeSpan.FromMinutes(10));

        Assert.Equal(HttpStatusCode.Forbidden, (await SelfAsync()).Status);
        Assert.Equal(Invalid, (await LoginAsync(server, roleId, secretId)).Text);
        await time.AdvanceUntilAsync("both are deleted", TimeSpan.FromMinutes(1), () => server.Server.Deadlines == 0);
    }

    [Fact]
    public async Task SecretId_DestroyedOrOfAnotherRole_IsRefused()
    {
        var server = acl.Server;
        var (roleId, otherId) = (await CreateAsync(server, "one"), await CreateAsync(server, "other"));
        var (first, second) = (await GenerateAsync(server, "one"), await GenerateAsync(server, "one"));
        var third = await GenerateAsync(server, "one", """{"metadata":"{\"build\":\"7\"}"}""");

        await SendAsync(server, "POST", $"{Roles}/one/secret-id/destroy", $$"""{"secret_id":"{{first.Text("secret_id")}}"}""");
        var accessor = $$"""{"secret_id_accessor":"{{second.Text("secret_id_accessor")}}"}""";
        Assert.Equal(HttpStatusCode.OK, (await SendAsync(server, "POST", $"{Roles}/one/secret-id-accessor/lookup", accessor)).Status);
        await SendAsync(server, "POST", $"{Roles}/one/secret-id-accessor/destroy", accessor);

        var keys = (await SendAsync(server, "LIST", $"{Roles}/one/secret-id")).Json.GetProperty("data").GetProperty("keys");
        Assert.Equal(third.Text("secret_id_accessor"), Assert.Single(keys.EnumerateArray()).GetString());
        Assert.Equal(Invalid, (await LoginAsync(server, roleId, first.Text("secret_id"))).Text);
        Assert.Equal(Invalid, (await LoginAsync(server, roleId, second.Text("secret_id"))).Text);
        Assert.Equal(Invalid, (await LoginAsync(server, otherId, third.Text("secret_id"))).Text);
        Assert.Equal(Invalid, (await LoginAsync(server, "unknown", third.Text("secret_id"))).Text);
        Assert.Contains("\"build\":\"7\"", (await LoginAsync(server, roleId, third.Text("secret_id"))).Text, StringComparison.Ordinal);

        Assert.Equal(HttpStatusCode.NoContent, (await SendAsync(server, "DELETE", $"{Roles}/one")).Status);
        Assert.Equal(HttpStatusCode.NotFound, (await SendAsync(server, "GET", $"{Roles}/one")).Status);
        Assert.Equal(Invalid, (await LoginAsync(server, roleId, third.Text("secret_id"))).Text);
        Assert.Equal(Invalid, (await LoginAsync(server, await CreateAsync(server, "one"), third.Text("secret_id"))).Text);
    }

    [Fact]
    public async Task SecretId_IsStoredOnlyAsAHash()
    {
        await CreateAsync(acl.Server, "hashed");
        var secret = await GenerateAsync(acl.Server, "hashed");
        var hash = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(secret.Text("secret_id"))));
        var state = acl.Server.Server.State;
        var key = Assert.Single(AppRoleJson.Secrets.Ids(state), id => id.EndsWith(hash, StringComparison.Ordinal));
        var record = key + Encoding.UTF8.GetString(state.Kv.Get(AppRoleJson.Secrets.Delete(key).Key)!.Value.Span);

        Assert.Contains(secret.Text("secret_id_accessor"), record, StringComparison.Ordinal);
        Assert.DoesNotContain(secret.Text("secret_id"), record, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Update_KeepsTheRoleIdAndOmittedFields()
    {
        var roleId = await CreateAsync(acl.Server, "kept", ""","secret_id_num_uses":3""");

        Assert.Equal(roleId, await CreateAsync(acl.Server, "kept", ""","token_ttl":"2m","bind_secret_id":true"""));

        var role = (await SendAsync(acl.Server, "GET", $"{Roles}/kept")).Json.GetProperty("data");
        Assert.Equal((3, 120), (role.GetProperty("secret_id_num_uses").GetInt32(), role.GetProperty("token_ttl").GetInt32()));
    }

    [Theory]
    [InlineData("strict", """{"token_bound_cidrs":"10.0.0.0/8"}""", 400, "token_bound_cidrs")]
    [InlineData("strict", """{"bind_secret_id":false}""", 400, "bind_secret_id=true")]
    [InlineData("strict", """{"token_num_uses":"1"}""", 400, "token_num_uses=0")]
    [InlineData("strict", """{"token_policies":"missing"}""", 400, "does not exist")]
    [InlineData("strict", """{"token_ttl":"2h","token_max_ttl":"1h"}""", 400, "greater than token_max_ttl")]
    [InlineData("empty", "{}", 400, "at least one ACL policy")]
    [InlineData("a%20b", "{}", 400, "A role name")]
    [InlineData("strict/secret-id", """{"num_uses":0}""", 400, "higher than")]
    [InlineData("strict/secret-id", """{"ttl":"2h"}""", 400, "longer than")]
    [InlineData("strict/secret-id", """{"cidr_list":"10.0.0.0/8"}""", 400, "cidr_list")]
    [InlineData("strict/secret-id", """{"metadata":"a=b"}""", 400, "JSON object")]
    [InlineData("strict/custom-secret-id", """{"secret_id":"x"}""", 405, "unsupported operation")]
    [InlineData("missing/secret-id", "{}", 404, "does not exist")]
    public async Task Write_UnsupportedOrInvalid_IsRefused(string path, string body, int status, string cause)
    {
        await CreateAsync(acl.Server, "strict", ""","secret_id_num_uses":1,"secret_id_ttl":"1h" """);

        var reply = await SendAsync(acl.Server, "POST", $"{Roles}/{path}", body);

        Assert.Equal(status, (int)reply.Status);
        Assert.Contains(cause, reply.Json.GetProperty("errors")[0].GetString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Requests_WithoutThePermission_AreDenied()
    {
        await CreateAsync(acl.Server, "guarded");
        var reader = await acl.TokenAsync("acl = \"read\"");

        Assert.Equal(HttpStatusCode.OK, (await acl.AsAsync(reader, "GET", $"{Roles}/guarded/role-id")).Status);
        Assert.Equal(HttpStatusCode.Forbidden, (await acl.AsAsync(reader, "POST", $"{Roles}/guarded/secret-id?list=true")).Status);
        Assert.Equal(HttpStatusCode.Forbidden, (await acl.AsAsync(reader, "POST", "/v1/auth/token/revoke-self")).Status);
        Assert.Equal(HttpStatusCode.Forbidden, (await acl.AsAsync(null, "GET", $"{Roles}/guarded/role-id")).Status);
        Assert.Equal(HttpStatusCode.Forbidden, (await acl.AsAsync(null, "GET", "/v1/auth/token/lookup-self")).Status);
    }

    private static Task<Reply> SendAsync(TestServer server, string method, string path, string? body = null) =>
        server.SendAsync(method, path, body, ("X-Vault-Token", AclServer.Root));

    private static async Task<string> CreateAsync(TestServer server, string name, string more = "")
    {
        var reply = await SendAsync(server, "POST", $"{Roles}/{name}", $$"""{"token_policies":["{{Policy}}"]{{more}}}""");
        Assert.True(reply.Status == HttpStatusCode.NoContent, reply.Text);
        return (await SendAsync(server, "GET", $"{Roles}/{name}/role-id")).Json.GetProperty("data").Text("role_id");
    }

    private static async Task<JsonElement> GenerateAsync(TestServer server, string role, string? body = null) =>
        (await SendAsync(server, "POST", $"{Roles}/{role}/secret-id", body)).Json.GetProperty("data");

    private static Task<Reply> LoginAsync(TestServer server, string roleId, string secretId) =>
        server.SendAsync("POST", "/v1/auth/approle/login", $$"""{"role_id":"{{roleId}}","secret_id":"{{secretId}}"}""");
}
