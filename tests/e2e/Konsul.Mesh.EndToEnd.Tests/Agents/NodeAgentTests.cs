using System.Net;
using Konsul.Mesh.EndToEnd.Tests.Deployments;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Agents;

[Collection(nameof(AgentMesh))]
public sealed class NodeAgentTests(AgentMesh mesh)
{
    private const string Register = "PUT /v1/agent/service/register";

    [Fact]
    public async Task EachAgent_OwnsItsRegistrations_AndRepairsTheCatalog()
    {
        var token = await mesh.TokenAsync("""service "shop" { policy = "write" }""");
        var check = new { TTL = "1h", Status = "passing", Header = new { Authorization = new[] { "hunter2" } } };
        await mesh.MustAsync("api0", Register, new { Name = "shop", Port = 80, Check = check }, token);
        await mesh.MustAsync("api1", "POST /register", new { name = "shop", port = 81, EnableTagOverride = true }, token);
        Assert.Equal(HttpStatusCode.Forbidden, (await mesh.SendAsync("api0", Register, new { Name = "bank" }, token)).Status);
        await mesh.UntilPassingAsync("s1", "shop", "api0", "api1");
        Assert.DoesNotContain("hunter2", (await mesh.MustAsync("s1", "GET /v1/health/service/shop")).Text, StringComparison.Ordinal);
        Assert.Equal(80, (int)(await mesh.MustAsync("api0", "GET /v1/agent/services", null, token))
            .Json.AsObject().Single().Value!["Port"]!);

        await mesh.MustAsync("s0", "PUT /v1/catalog/deregister", new { Node = "api0" });
        await mesh.MustAsync("s0", "PUT /v1/catalog/register", Entry(
            new { Service = "shop", Port = 81, Tags = new[] { "leader" }, EnableTagOverride = true }));
        await mesh.MustAsync("s0", "PUT /v1/catalog/register", Entry(new { Service = "stray" }));
        await mesh.UntilPassingAsync("s1", "shop", "api0", "api1");
        await mesh.UntilPassingAsync("s1", "stray");
        await mesh.UntilAsync("api1", "GET /v1/agent/service/shop", reply => reply.Text.Contains("leader", StringComparison.Ordinal));

        await mesh.MustAsync("api0", "PUT /v1/agent/check/fail/service:shop", null, token);
        await mesh.UntilPassingAsync("api1", "shop", "api1");
        await mesh.MustAsync("api1", "DELETE /deregister/shop", null, token);
        await mesh.UntilAsync("s2", "GET /v1/health/service/shop", reply => reply.Nodes.SequenceEqual(["api0"]));

        static object Entry(object service) => new { Node = "api1", SkipNodeUpdate = true, Service = service };
    }

    [Fact]
    public async Task ConsulClientConfiguration_IsApplied_AndReloaded()
    {
        await mesh.UntilPassingAsync("s0", "declared", "api1");
        Assert.Equal("r1", (string?)(await mesh.MustAsync("s0", "GET /v1/catalog/node/api1")).Json["Node"]!["Meta"]!["rack"]);

        var file = mesh.Hosts.PathOf("consul.d/added.json");
        await File.WriteAllTextAsync(file, $$"""{"service": {"name": "added", "token": "{{AgentMesh.Root}}"} }""");
        await mesh.MustAsync("api1", "PUT /v1/agent/reload");
        await mesh.UntilPassingAsync("s0", "added", "api1");
        await File.WriteAllTextAsync(file, """{"servcie": {}}""");
        Assert.Contains("added.json", (await mesh.SendAsync("api1", "PUT /v1/agent/reload")).Text, StringComparison.Ordinal);
        File.Delete(file);
        mesh.Agent("api1").Send(Signal.Hangup);
        await mesh.UntilPassingAsync("s0", "added");
    }

    [Fact]
    public async Task Cache_IsPerToken_FollowsChanges_AndForgetsARevokedToken()
    {
        const string Lookup = "GET /v1/health/service/billing";
        var reader = await mesh.TokenAsync("""service "billing" { policy = "read" } node_prefix "" { policy = "read" }""");
        await mesh.MustAsync("api1", Register, new { Name = "billing" });
        await mesh.UntilAsync("api0", Lookup, reply => reply.Header("X-Cache") == "HIT" && reply.Nodes.Any(), reader);
        Assert.Empty((await mesh.MustAsync("api0", Lookup, null, await mesh.TokenAsync("""key "a" { policy = "read" }"""))).Nodes);

        var index = (await mesh.MustAsync("api0", Lookup, null, reader)).Header("X-Consul-Index");
        var blocked = mesh.MustAsync("api0", $"{Lookup}?index={index}", null, reader);
        await mesh.MustAsync("api0", Register, new { Name = "billing" });
        Assert.Equal(["api0", "api1"], (await blocked).Nodes);

        var accessor = (await mesh.MustAsync("api0", "GET /v1/acl/token/self", null, reader)).Json["AccessorID"];
        await mesh.MustAsync("s0", $"DELETE /v1/acl/token/{accessor}");
        await mesh.UntilAsync("api0", Lookup, reply => reply.Status == HttpStatusCode.Forbidden, reader);
    }

    [Fact]
    public async Task WithoutServers_ServesMarkedStaleData_AlsoAfterACrash_AndCatchesUp()
    {
        const string Lookup = "GET /v1/health/service/stock";
        const string Dig = "dig +short +tries=1 +time=20 @127.0.0.1 -p 8600 stock.service.consul";
        await mesh.MustAsync("api1", Register, new { Name = "stock", Address = "10.9.8.7" });
        await mesh.MustAsync("s0", "PUT /v1/kv/stock/level", "7");
        await mesh.UntilPassingAsync("api0", "stock", "api1");
        await mesh.UntilAsync("api0", Lookup, reply => reply.Header("X-Cache") == "HIT");
        await mesh.UntilAsync("api0", "GET /v1/kv/stock/level?raw&stale", reply => reply.Header("X-Cache") == "HIT");
        await Deployment.UntilAsync("DNS resolves", async () => Assert.Equal("10.9.8.7", await mesh.RunAsync("api0", Dig)));

        await mesh.CutAsync("api0");
        try
        {
            Assert.Equal("10.9.8.7", await mesh.RunAsync("api0", Dig));
            await mesh.MustAsync("api0", Register, new { Name = "stock" });
            await mesh.UntilAsync("s0", "GET /v1/health/node/api0", reply => (string?)reply.Json[0]!["Status"] == "critical");
            await Deployment.UntilAsync("the cache is saved", async () => Assert.Contains(
                "stock/level", await File.ReadAllTextAsync(mesh.Hosts.PathOf("agent-api0/cache.json")), StringComparison.Ordinal));
            await mesh.KillAsync("api0");
            await mesh.StartAgainAsync("api0");

            var stale = await mesh.MustAsync("api0", Lookup);
            Assert.Equal(
                (true, "false", "api0 api1"), (stale.IsStale, stale.Header("X-Consul-KnownLeader"), string.Join(' ', stale.Nodes)));
            Assert.True(await mesh.MustAsync("api0", "GET /v1/kv/stock/level?raw") is { Text: "7", IsStale: true });
            Assert.Equal(HttpStatusCode.ServiceUnavailable, (await mesh.SendAsync("api0", Lookup, null, "unknown")).Status);
            Assert.DoesNotContain(
                AgentMesh.Root, await File.ReadAllTextAsync(mesh.Hosts.PathOf("agent-api0/cache.json")), StringComparison.Ordinal);
        }
        finally
        {
            await mesh.HealAsync("api0");
        }

        await mesh.UntilPassingAsync("s0", "stock", "api0", "api1");
        await mesh.UntilAsync("api0", Lookup, reply => !reply.IsStale);
    }

    [Fact]
    public async Task RootRotation_IsFollowed_SoARestartedAgentStillTrustsTheServers()
    {
        var roots = mesh.Hosts.PathOf("agent-api0/server-roots.pem");
        var before = await File.ReadAllTextAsync(roots);

        await mesh.RunAsync("s0", "konsulctl ca rotate");

        await Deployment.UntilAsync("the new root is saved", async () => Assert.NotEqual(before, await File.ReadAllTextAsync(roots)));
        await mesh.KillAsync("api0");
        await mesh.StartAgainAsync("api0");
        await mesh.UntilAsync("api0", "GET /health", reply => reply.Status == HttpStatusCode.OK);
    }

    [Fact]
    public async Task OversizedBody_Gets413()
    {
        await File.WriteAllBytesAsync(mesh.Hosts.PathOf("large"), new byte[2 << 20]);

        Assert.Equal("413", await mesh.RunAsync("api0", "curl -s -o /dev/null -w %{http_code} -T ~/large localhost:8500/v1/txn"));
    }

    [Fact]
    public async Task SidecarsAgentApi_KeepsHostsApart_AndServesLocks()
    {
        mesh.Install("consul");
        var sidecars = new[] { "pod-a", "pod-b" }.Select((node, i) => mesh.Start(
            "web0",
            $"konsul-proxy sidecar --service {node} --service-port 1 --node {node} --server s0.test:8503 --token {AgentMesh.Root} "
            + $"--agent-addr 127.0.0.1:860{i + 1} --admin-addr 127.0.0.1:0 --drain-timeout 1s")).ToList();
        foreach (var port in new[] { 8601, 8602 })
        {
            await Deployment.UntilAsync(
                "the sidecar relays", () => mesh.RunAsync("web0", $"~/consul services register -http-addr localhost:{port} -name twin"));
        }

        await mesh.UntilPassingAsync("s0", "twin", "pod-a", "pod-b");
        await mesh.RunAsync("web0", "~/consul services deregister -http-addr localhost:8601 -id twin");
        await mesh.UntilPassingAsync("s0", "twin", "pod-b");
        Assert.Equal("held", await mesh.RunAsync("web0", "~/consul lock -http-addr localhost:8601 -shell=false twin/lock echo held"));
        sidecars.ForEach(sidecar => sidecar.Send(Signal.Kill));
    }

    [Fact]
    public async Task Sidecar_FindsItsRegistration_ThroughTheAgentsGrpcPort()
    {
        await mesh.RunAsync("api0", "konsulctl service register --name cart --port 8500 --sidecar");
        await mesh.RunAsync("api1", "konsulctl service register --name cart --port 8500 --sidecar");

        var sidecar = mesh.Start("api1", "konsul-proxy sidecar --sidecar-for cart --token " + AgentMesh.Root);

        await mesh.UntilAsync("s0", "GET /v1/health/connect/cart?passing", reply => reply.Nodes.SequenceEqual(["api1"]));
        sidecar.Send(Signal.Kill);
    }

    [Fact]
    public async Task Konsulctl_WithoutAnAgent_RegistersOneInstancePerHost()
    {
        const string Ctl = "env KONSUL_ADDRESS=http://s1.test:8500 konsulctl service";
        await mesh.RunAsync("web0", $"{Ctl} register --name mail --port 25 --check-ttl 1h --node host-a");
        await mesh.RunAsync("web0", $"{Ctl} register --name mail --port 8500 --check-tcp s2.test:8500 --node host-b");
        await mesh.RunAsync("web0", $"{Ctl} heartbeat mail --node host-a");
        await mesh.UntilPassingAsync("s0", "mail", "host-a", "host-b");

        await mesh.RunAsync("web0", $"{Ctl} deregister --name mail --node host-a");
        Assert.Contains("--node", await mesh.RunAsync("web0", $"{Ctl} deregister --name mail", code: 1), StringComparison.Ordinal);
        await mesh.UntilPassingAsync("s0", "mail", "host-b");
        Assert.Contains(
            "has an agent", await mesh.RunAsync("api0", $"{Ctl} register --name mail --port 1", code: 1), StringComparison.Ordinal);
    }
}
