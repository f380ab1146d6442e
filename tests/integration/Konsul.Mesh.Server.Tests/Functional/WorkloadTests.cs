using System.Net;
using System.Text.Json.Nodes;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Server.Tests.Features.Acl;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Tests.Functional;

/// <summary>The server side of self-registration, driven as a proxy drives it.</summary>
public sealed class WorkloadTests
{
    private const string Register = "/v1/agent/service/register";
    private const string Heartbeat = "/v1/agent/check/update/konsul-app:shop";
    private const string Passing = """{"Status":"passing"}""";

    private const string Shop = """
        {"Name":"shop","Address":"127.0.0.1","Port":80,"Connect":{"SidecarService":{"Checks":[]}},
         "Check":{"CheckID":"konsul-app:shop","Name":"app","TTL":"5s","Status":"passing","DeregisterCriticalServiceAfter":"30m"}}
        """;

    [Theory]
    [InlineData(410, "/v1/agent/service/deregister/shop", "")]
    [InlineData(410, "/v1/agent/service/deregister/shop-sidecar-proxy", "")]
    [InlineData(410, "/v1/agent/check/deregister/konsul-app:shop", "")]
    [InlineData(410, "/v1/catalog/deregister", """{"Node":"pod","ServiceID":"shop"}""")]
    [InlineData(410, "/v1/catalog/deregister", """{"Node":"pod"}""")]
    [InlineData(410, "/v1/txn", """[{"Service":{"Verb":"delete","Node":"pod","Service":{"ID":"shop","Service":"shop"}}}]""")]
    [InlineData(409, "/v1/catalog/register", """{"Node":"pod","Address":"127.0.0.1","Service":{"Service":"shop","Port":81}}""")]
    [InlineData(200, "/v1/agent/service/maintenance/shop?enable=true", "")]
    public async Task Heartbeat_AfterAChange_TellsDeregistrationFromDrift(int status, string path, string body)
    {
        await using var server = await TestServer.StartAsync();
        var version = await RegisterAsync(server);
        Assert.Equal(HttpStatusCode.OK, (await AsProxyAsync(server, Heartbeat, Passing, version)).Status);

        await server.MustPutAsync(path, body);

        Assert.Equal(status, (int)(await AsProxyAsync(server, Heartbeat, Passing, version)).Status);
        Assert.Equal(status == 410 ? 410 : 200, (int)(await AsProxyAsync(server, Register, Shop, version)).Status);
        Assert.Equal("[]", (await server.GetAsync("/v1/kv/?keys")).Text);
    }

    [Fact]
    public async Task ReleasedSidecar_IsServedByEveryServer_AndItsEntryMovesWhenItIsUpgraded()
    {
        await using var cluster = new ThreeServers();
        await cluster.StartAsync();
        await cluster[0].MustPutAsync(Register, Shop);
        await cluster.StopAsync(0);
        await cluster.WriteAsync(1, "/v1/kv/x");

        await cluster[1].MustPutAsync(Heartbeat, """{"Status":"warning","Output":"failed over"}""");
        await cluster[2].UntilAsync("/v1/health/node/node-0", r => r.Text.Contains("failed over", StringComparison.Ordinal));
        using var channel = GrpcTests.Dial(cluster[2]);
        using var stream = new Wire.V1.Discovery.DiscoveryClient(channel).StreamDeltas();
        await stream.RequestStream.WriteAsync(
            new DeltaRequest { Node = new ProxyNode { ProxyId = "shop-sidecar-proxy" }, Type = ResourceType.Cluster, Subscribe = { "*" } });
        await cluster[1].UntilAsync("/v1/mesh/proxies", r => r.Text.Contains("\"node-0\"", StringComparison.Ordinal));

        var version = await RegisterAsync(cluster[2]);
        Assert.Equal(HttpStatusCode.OK, (await AsProxyAsync(cluster[1], Heartbeat, Passing, version)).Status);
        var entry = Assert.Single((await cluster[1].GetAsync("/v1/catalog/connect/shop")).Json.EnumerateArray());
        Assert.Equal("pod", entry.GetProperty("Node").GetString());
        Assert.InRange(entry.GetProperty("ServicePort").GetInt32(), 21128, 21255);
    }

    [Theory]
    [InlineData("hot restart", "", true)]
    [InlineData("restart", "", true)]
    [InlineData("restart", "?ns=team", true)]
    [InlineData("deregistration", "", false)]
    public async Task Maintenance_LastsUntilAnOperatorEndsIt(string change, string space, bool lasts)
    {
        await using var server = await TestServer.StartAsync();
        var query = space.Length == 0 ? "?" : $"{space}&";
        var version = (await AsProxyAsync(server, Register + space, Shop)).Headers[RegistrationVersion.Header];
        await server.MustPutAsync($"/v1/agent/service/maintenance/shop{query}enable=true&reason=patching", "");

        await ChangeAsync();
        Assert.Equal(lasts, await IsInMaintenanceAsync());

        await server.MustPutAsync($"/v1/agent/service/maintenance/shop{query}enable=false", "");
        await ChangeAsync();
        Assert.False(await IsInMaintenanceAsync());

        async Task ChangeAsync()
        {
            var deregister = $"/v1/agent/service/deregister/shop{space}";
            await (change switch
            {
                "restart" => AsProxyAsync(server, deregister, "", version),
                "deregistration" => server.PutAsync(deregister),
                _ => Task.CompletedTask,
            });
            Assert.Equal(HttpStatusCode.OK, (await AsProxyAsync(server, Register + space, Shop)).Status);
        }

        async Task<bool> IsInMaintenanceAsync() =>
            (await server.GetAsync($"/v1/health/checks/shop{space}")).Text.Contains("patching", StringComparison.Ordinal);
    }

    [Fact]
    public async Task AddedCheck_OnAWorkloadNode_IsRunByTheLeader()
    {
        await using var server = await TestServer.StartAsync();
        await RegisterAsync(server);

        await server.MustPutAsync("/v1/agent/check/register", """{"Name":"extra","ServiceID":"shop","TTL":"1s","Status":"passing"}""");

        var checks = await server.UntilAsync("/v1/health/node/pod", r => r.Text.Contains("TTL expired", StringComparison.Ordinal));
        Assert.Contains("\"extra\"", checks.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Deregister_IdOnTwoNodes_NeedsTheNode()
    {
        await using var server = await TestServer.StartAsync();
        await RegisterAsync(server);
        await AsProxyAsync(server, Register, Shop, node: "other");

        Assert.Equal(HttpStatusCode.Conflict, (await server.PutAsync("/v1/agent/service/deregister/shop")).Status);
        await server.SendAsync("PUT", "/v1/agent/service/deregister/shop", null, (RegistrationVersion.NodeHeader, "other"));

        Assert.Equal("pod", (string?)Assert.Single(JsonNode.Parse((await server.GetAsync("/v1/catalog/service/shop")).Text)!.AsArray())!["Node"]);
    }

    [Fact]
    public async Task Token_OfTheService_Suffices_ButChangesNoOtherNodeOrService()
    {
        await using var acl = new AclServer();
        await acl.InitializeAsync();
        var own = await acl.TokenAsync("""service_prefix "shop" { policy = "write" }""");
        var other = await acl.TokenAsync("""service_prefix "cart" { policy = "write" }""");

        Assert.Equal(HttpStatusCode.OK, (await AsProxyAsync(acl.Server, Register, Shop, token: own)).Status);
        Assert.Equal(HttpStatusCode.OK, (await AsProxyAsync(acl.Server, Register, Shop, node: AclServer.Marked, token: own)).Status);

        Assert.Contains("10.9.9.9", (await acl.MustAsync("GET", "/v1/catalog/node/marked")).Text, StringComparison.Ordinal);
        foreach (var (path, body) in new[] { (Register, Shop), (Heartbeat, Passing), ("/v1/agent/service/deregister/shop", "") })
            Assert.Equal(HttpStatusCode.Forbidden, (await AsProxyAsync(acl.Server, path, body, token: other)).Status);
    }

    private static async Task<string> RegisterAsync(TestServer server) =>
        (await AsProxyAsync(server, Register, Shop)).Headers[RegistrationVersion.Header];

    private static Task<Reply> AsProxyAsync(TestServer server, string path, string body, string version = "0:0", string node = "pod", string token = "") =>
        server.SendAsync("PUT", path, body, (RegistrationVersion.NodeHeader, node), (RegistrationVersion.Header, version), ("X-Consul-Token", token));
}
