using System.Net;

namespace Konsul.Mesh.Server.Tests.Features.Acl;

/// <summary>A token for <c>app/</c> and the service web tries to access other resources.</summary>
public sealed class AclAttackTests(AclServer acl) : IClassFixture<AclServer>, IAsyncLifetime
{
    private const string Rules = """
        key_prefix "app/" { policy = "write" }
        key "app/locked" { policy = "deny" }
        service "web" { policy = "write" }
        """;

    private string _weak = "";

    public async ValueTask InitializeAsync()
    {
        _weak = await acl.TokenAsync(Rules);
        await acl.MustAsync("PUT", "/v1/kv/secret", "hidden");
        await acl.MustAsync("PUT", "/v1/kv/app/mine", "seen");
        await acl.MustAsync("PUT", "/v1/kv/app/locked", "hidden");
        await acl.MustAsync("PUT", "/v1/kv/app/mine?ns=team", "hidden");
        await acl.MustAsync("PUT", "/v1/catalog/register", """
            {"ID":"11111111-1111-1111-1111-111111111111","Node":"vault","Address":"10.3.3.3","NodeMeta":{"zone":"hidden"},
             "Service":{"ID":"safe","Service":"safe","Tags":["hidden"]},"Check":{"CheckID":"safe","Name":"safe","ServiceID":"safe","Status":"critical"}}
            """);
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    [Theory]
    [InlineData("/v1/kv/secret")]
    [InlineData("/v1/kv/%73ecret")]
    [InlineData("/v1/kv//secret")]
    [InlineData("//v1/kv/secret")]
    [InlineData("/v1/kv/app/../secret")]
    [InlineData("/v1/kv/app%2F..%2Fsecret")]
    [InlineData("/v1/kv/app/%2e%2e/secret")]
    [InlineData("/v1/KV/secret")]
    [InlineData("/v1/kv/Secret")]
    [InlineData("/v1/kv/app/locked")]
    [InlineData("/v1/kv/app%2Flocked")]
    [InlineData("/v1/kv/app/locked?raw")]
    [InlineData("/v1/kv/app/locked?versions")]
    [InlineData("/v1/kv/app/locked?version=1&raw")]
    [InlineData("/v1/kv/app/mine?ns=team&raw")]
    [InlineData("/v1/kv/?recurse&ns=team")]
    [InlineData("/v1/kv/?recurse")]
    [InlineData("/v1/kv/app?recurse")]
    [InlineData("/v1/kv/secret?index=1&wait=1s")]
    [InlineData("/v1/kv/%00team%00app/mine")]
    public async Task Get_KeyOfOthers_NeverShowsItsValue(string path)
    {
        var reply = await acl.AsAsync(_weak, "GET", path);
        if (reply.Status == HttpStatusCode.MovedPermanently)
            reply = await acl.AsAsync(_weak, "GET", reply.Headers["Location"]);

        Assert.DoesNotContain("hidden", reply.Text, StringComparison.Ordinal);
        Assert.DoesNotContain("aGlkZGVu", reply.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Get_KeysUpToASeparator_DoesNotNameFoldersOfOthers()
    {
        await acl.MustAsync("PUT", "/v1/kv/theirs/x", "");

        var reply = await acl.AsAsync(_weak, "GET", "/v1/kv/?keys&separator=/");

        Assert.Equal("""["app/"]""", reply.Text);
        Assert.Equal("true", reply.Headers["X-Consul-Results-Filtered-By-ACLs"]);
    }

    [Theory]
    [InlineData("/v1/kv/?recurse")]
    [InlineData("/v1/kv/ap?recurse")]
    [InlineData("/v1/kv/app/?recurse")]
    [InlineData("/v1/kv/app/l?recurse")]
    [InlineData("/v1/kv/app/mine?ns=team")]
    public async Task Delete_AcrossWhatIsAllowed_IsRefusedWhole(string path)
    {
        var reply = await acl.AsAsync(_weak, "DELETE", path);

        Assert.Equal(HttpStatusCode.Forbidden, reply.Status);
        Assert.Equal("hidden", (await acl.MustAsync("GET", "/v1/kv/app/locked?raw")).Text);
        Assert.Equal("hidden", (await acl.MustAsync("GET", "/v1/kv/app/mine?ns=team&raw")).Text);
    }

    [Theory]
    [InlineData("", "X-Consul-Token", AclServer.Root, 200)]
    [InlineData("?token=", "X-Consul-Token", AclServer.Root, 200)]
    [InlineData("?token=WEAK", "X-Consul-Token", AclServer.Root, 403)]
    [InlineData("?token=WEAK", "Authorization", "Bearer " + AclServer.Root, 403)]
    [InlineData("?Token=" + AclServer.Root, "X-Ignored", "x", 403)]
    [InlineData("", "Authorization", AclServer.Root, 403)]
    [InlineData("", "Authorization", "Basic " + AclServer.Root, 403)]
    public async Task Get_SeveralTokens_TheFirstInConsulsOrderCounts(string query, string header, string value, int status)
    {
        var reply = await acl.Server.SendAsync("GET", $"/v1/kv/secret{query.Replace("WEAK", _weak, StringComparison.Ordinal)}", null, (header, value));

        Assert.Equal(status, (int)reply.Status);
    }

    [Theory]
    [InlineData("""{"KV":{"Verb":"get","Key":"secret"}}""")]
    [InlineData("""{"KV":{"Verb":"get-or-empty","Key":"secret"}}""")]
    [InlineData("""{"KV":{"Verb":"check-index","Key":"secret","Index":1}}""")]
    [InlineData("""{"KV":{"Verb":"check-session","Key":"secret","Session":"x"}}""")]
    [InlineData("""{"KV":{"Verb":"check-not-exists","Key":"secret"}}""")]
    [InlineData("""{"KV":{"Verb":"set","Key":"secret","Value":""}}""")]
    [InlineData("""{"KV":{"Verb":"cas","Key":"secret","Index":1,"Value":""}}""")]
    [InlineData("""{"KV":{"Verb":"lock","Key":"secret","Session":"x"}}""")]
    [InlineData("""{"KV":{"Verb":"unlock","Key":"secret","Session":"x"}}""")]
    [InlineData("""{"KV":{"Verb":"delete","Key":"secret"}}""")]
    [InlineData("""{"KV":{"Verb":"delete-cas","Key":"secret","Index":1}}""")]
    [InlineData("""{"KV":{"Verb":"delete-tree","Key":"app/"}}""")]
    [InlineData("""{"KV":{"Verb":"delete-tree","Key":""}}""")]
    [InlineData("""{"KV":{"Verb":"set","Key":"app/mine","Namespace":"team","Value":""}}""")]
    [InlineData("""{"Node":{"Verb":"get","Node":{"Node":"vault"}}}""")]
    [InlineData("""{"Node":{"Verb":"get","Node":{"ID":"11111111-1111-1111-1111-111111111111"}}}""")]
    [InlineData("""{"Node":{"Verb":"delete","Node":{"ID":"11111111-1111-1111-1111-111111111111"}}}""")]
    [InlineData("""{"Node":{"Verb":"set","Node":{"Node":"vault","Address":"1.1.1.1"}}}""")]
    [InlineData("""{"Service":{"Verb":"get","Node":"vault","Service":{"ID":"safe"}}}""")]
    [InlineData("""{"Service":{"Verb":"set","Node":"vault","Service":{"ID":"safe","Service":"web"}}}""")]
    [InlineData("""{"Service":{"Verb":"delete","Node":"vault","Service":{"ID":"safe","Service":"web"}}}""")]
    [InlineData("""{"Check":{"Verb":"set","Check":{"Node":"vault","CheckID":"new","Name":"new","ServiceID":"safe","ServiceName":"web","Status":"passing"}}}""")]
    [InlineData("""{"Check":{"Verb":"set","Check":{"Node":"vault","CheckID":"safe","Name":"x","Status":"passing"}}}""")]
    [InlineData("""{"Check":{"Verb":"delete","Check":{"Node":"vault","CheckID":"safe","ServiceName":"web"}}}""")]
    public async Task Txn_OperationOnOthers_IsRefusedByItsIndex(string operation)
    {
        var before = (await acl.MustAsync("GET", "/v1/health/node/vault")).Text;

        var reply = await acl.AsAsync(_weak, "PUT", "/v1/txn", $$$"""[{"KV":{"Verb":"set","Key":"app/by-txn","Value":""}},{{{operation}}}]""");

        Assert.Equal(HttpStatusCode.Conflict, reply.Status);
        var error = Assert.Single(reply.Json.GetProperty("Errors").EnumerateArray());
        Assert.Equal(1, error.GetProperty("OpIndex").GetInt32());
        Assert.StartsWith("Permission denied", error.GetProperty("What").GetString(), StringComparison.Ordinal);
        Assert.Equal(HttpStatusCode.NotFound, (await acl.AsAsync(AclServer.Root, "GET", "/v1/kv/app/by-txn")).Status);
        Assert.Equal(before, (await acl.MustAsync("GET", "/v1/health/node/vault")).Text);
    }

    [Fact]
    public async Task Txn_GetTree_ShowsWhatMayBeRead()
    {
        var reply = await acl.AsAsync(_weak, "PUT", "/v1/txn", """[{"KV":{"Verb":"get-tree","Key":""}}]""");

        Assert.All(reply.Json.GetProperty("Results").EnumerateArray(), r => Assert.StartsWith("app/", r.GetProperty("KV").GetProperty("Key").GetString(), StringComparison.Ordinal));
        Assert.DoesNotContain("aGlkZGVu", reply.Text, StringComparison.Ordinal);
    }

    /// <summary>A filter that hits something hidden must answer exactly like one that does not.</summary>
    [Theory]
    [InlineData("/v1/catalog/nodes?filter=Meta.zone==%22WORD%22")]
    [InlineData("/v1/catalog/nodes?node-meta=zone:WORD")]
    [InlineData("/v1/catalog/services?filter=NodeMeta.zone==%22WORD%22")]
    [InlineData("/v1/catalog/service/safe?filter=%22WORD%22%20in%20ServiceTags")]
    [InlineData("/v1/catalog/service/safe?tag=WORD")]
    [InlineData("/v1/catalog/node/vault?filter=%22WORD%22%20in%20Tags")]
    [InlineData("/v1/health/service/safe?filter=%22WORD%22%20in%20Service.Tags")]
    [InlineData("/v1/health/service/safe?tag=WORD&passing")]
    [InlineData("/v1/health/state/any?filter=ServiceTags%20contains%20%22WORD%22")]
    [InlineData("/v1/internal/ui/services?filter=%22WORD%22%20in%20ServiceTags")]
    [InlineData("/v1/internal/ui/nodes?filter=Meta.zone==%22WORD%22")]
    public async Task Get_FilterOverHiddenFields_LeaksNothing(string path)
    {
        var hit = await acl.AsAsync(_weak, "GET", path.Replace("WORD", "hidden", StringComparison.Ordinal));
        var miss = await acl.AsAsync(_weak, "GET", path.Replace("WORD", "other", StringComparison.Ordinal));

        Assert.Equal(HttpStatusCode.OK, hit.Status);
        Assert.Equal(miss.Text, hit.Text);
        Assert.Equal(miss.Headers.Keys.Order(StringComparer.Ordinal), hit.Headers.Keys.Order(StringComparer.Ordinal));
        Assert.DoesNotContain("hidden", hit.Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("")]
    [InlineData("?cached")]
    public async Task Get_AfterTheManagementToken_IsNotServedItsCachedResponse(string query)
    {
        var path = $"/v1/health/service/safe{query}";
        Assert.Equal("[]", (await acl.AsAsync(_weak, "GET", path)).Text);
        Assert.Contains("hidden", (await acl.MustAsync("GET", path)).Text, StringComparison.Ordinal);
        Assert.Equal("[]", (await acl.AsAsync(_weak, "GET", path)).Text);
        Assert.Contains("hidden", (await acl.MustAsync("GET", path)).Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("PUT", "/v1/catalog/register", """{"Node":"vault","SkipNodeUpdate":true,"Service":{"ID":"safe","Service":"web"}}""")]
    [InlineData("PUT", "/v1/catalog/register", """{"Node":"vault","Address":"1.1.1.1","Service":{"Service":"web"}}""")]
    [InlineData("PUT", "/v1/catalog/register", """{"Node":"fresh","Address":"1.1.1.1","Service":{"Service":"web"}}""")]
    [InlineData("PUT", "/v1/catalog/deregister", """{"Node":"vault"}""")]
    [InlineData("PUT", "/v1/catalog/deregister", """{"Node":"vault","ServiceID":"nothing"}""")]
    [InlineData("PUT", "/v1/agent/service/register", """{"Name":"web","Connect":{"SidecarService":{"Name":"safe"}}}""")]
    [InlineData("PUT", "/v1/agent/service/register", """{"Name":"web","Kind":"connect-proxy","Port":1,"Proxy":{"DestinationServiceName":"safe"}}""")]
    [InlineData("PUT", "/v1/agent/check/register", """{"Name":"on the node","TTL":"1h"}""")]
    [InlineData("PUT", "/v1/config", """{"Kind":"service-resolver","Name":"web","Redirect":{"Service":"safe"}}""")]
    [InlineData("PUT", "/v1/config", """
        {"Kind":"service-defaults","Name":"web","EnvoyExtensions":[
         {"Name":"builtin/ext-authz","Arguments":{"Config":{"HttpService":{"Target":{"Service":{"Name":"safe"}}}}}}]}
        """)]
    [InlineData("PUT", "/v1/config", """{"Kind":"attached-listeners","Name":"web","Parent":{"Service":"web","Datacenter":"dc1"}}""")]
    [InlineData("PUT", "/v1/config", """
        {"Kind":"attached-route","Name":"web","Parent":{"Service":"safe","Datacenter":"dc1"},
         "Rules":[{"Splits":[{"Service":"web","Weight":100}]}]}
        """)]
    [InlineData("PUT", "/v1/config", """{"Kind":"proxy-defaults","Name":"global"}""")]
    [InlineData("PUT", "/v1/connect/intentions/exact?source=web&destination=*", """{"Action":"allow"}""")]
    [InlineData("POST", "/v1/query", """{"Name":"","Service":{"Service":"web"}}""")]
    public async Task Write_ThatReachesBeyondTheOwnService_IsRefused(string method, string path, string body)
    {
        var reply = await acl.AsAsync(_weak, method, path, body);

        Assert.True(reply.Status == HttpStatusCode.Forbidden, $"{(int)reply.Status} {reply.Text}");
        Assert.StartsWith("Permission denied: token with AccessorID '", reply.Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("""
        {"Kind":"ingress-gateway","Name":"edge","Listeners":[{"Port":80,"Protocol":"http",
         "Services":[{"Name":"web","Edge":{"Authorizer":{"Service":"safe"}}}]}]}
        """)]
    [InlineData("""
        {"Kind":"attached-route","Name":"edge","Parent":{"Service":"edge","Datacenter":"dc1"},"Listeners":["l"],
         "Rules":[{"Splits":[{"Service":"web","Weight":100}],"Edge":{"Authorizer":{"Service":"safe"}}}]}
        """)]
    public async Task RouteAuthorizer_ThatTheTokenMayNotRead_IsRefused(string entry)
    {
        var meshWriter = await acl.TokenAsync($"{Rules}\nmesh = \"write\"");

        var reply = await acl.AsAsync(meshWriter, "PUT", "/v1/config", entry);

        Assert.Equal(HttpStatusCode.Forbidden, reply.Status);
        Assert.Contains("'service:read' on \"safe\"", reply.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Query_Executed_ReturnsWhatTheCallerMayRead_AndHidesItsToken()
    {
        await acl.AsAsync(AclServer.Root, "POST", "/v1/query", $$$"""{"Name":"lent","Token":"{{{AclServer.Root}}}","Service":{"Service":"safe"}}""");
        await acl.AsAsync(AclServer.Root, "POST", "/v1/query", """{"Name":"bare","Service":{"Service":"safe"}}""");
        await acl.MustAsync("PUT", "/v1/txn", """[{"Check":{"Verb":"set","Check":{"Node":"vault","CheckID":"safe","Name":"safe","ServiceID":"safe","Status":"passing"}}}]""");
        var reader = await acl.TokenAsync("""query_prefix "" { policy = "read" }""");

        Assert.Equal(0, (await acl.AsAsync(_weak, "GET", "/v1/query/bare/execute")).Json.GetProperty("Nodes").GetArrayLength());
        Assert.Equal(1, (await acl.AsAsync(_weak, "GET", "/v1/query/lent/execute")).Json.GetProperty("Nodes").GetArrayLength());
        var shown = await acl.AsAsync(reader, "GET", "/v1/query");
        Assert.Equal("<hidden>", shown.Json.EnumerateArray().Single(q => q.GetProperty("Name").GetString() == "lent").GetProperty("Token").GetString());
    }

    [Theory]
    [InlineData("/v3/kv/range", """{"key":"YXA=","range_end":"YXE="}""")]
    [InlineData("/v3/kv/range", """{"key":"AA==","range_end":"AA=="}""")]
    [InlineData("/v3/kv/range", """{"key":"YXBwL2E=","range_end":"YXBwL3o="}""")]
    [InlineData("/v3/kv/deleterange", """{"key":"YXBwLw==","range_end":"YXBwMA=="}""")]
    [InlineData("/v3/kv/txn", """{"compare":[{"key":"c2VjcmV0","target":"VALUE","value":"aGlkZGVu"}]}""")]
    [InlineData("/v3/kv/txn", """{"failure":[{"request_range":{"key":"c2VjcmV0"}}]}""")]
    [InlineData("/v3/watch", """{"create_request":{"key":"YQ==","range_end":"Yg=="}}""")]
    public async Task Etcd_RangeWithKeysOfOthers_IsRefusedWhole(string path, string body)
    {
        var reply = await acl.Server.SendAsync("POST", path, body, ("Authorization", _weak));

        Assert.Equal((403, 7), ((int)reply.Status, reply.Json.GetProperty("code").GetInt32()));
    }

    [Fact]
    public async Task Etcd_TokenWithoutAScheme_IsTaken()
    {
        var reply = await acl.Server.SendAsync("POST", "/v3/kv/range", """{"key":"YXBwL21pbmU="}""", ("Authorization", _weak));

        Assert.Equal("c2Vlbg==", reply.Json.GetProperty("kvs")[0].GetProperty("value").GetString());
    }
}
