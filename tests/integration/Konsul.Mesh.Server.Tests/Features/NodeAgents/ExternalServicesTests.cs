using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Server.Tests.Features.NodeAgents;

public sealed class ExternalServicesTests(SharedServer shared) : IClassFixture<SharedServer>, IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Discover_ConsulAndDns_FollowsChangesAndKeepsTheLastSetUntilUnconfigured()
    {
        string[] options;
        await using (var source = await TestServer.StartAsync(change: s => s with { Dns = DnsTests.Options }))
        {
            var (consul, dns) = ($"consul://127.0.0.1:{source.Server.HttpPort}/db", $"dns://{source.Server.Dns}/db.service.consul");
            options =
            [
                "--discover", $"tagged={consul}?tag=v1&refresh=5m,prod/all={consul}?passing=false",
                "--discover", $"a={dns}?refresh=1s,aaaa={dns}?type=AAAA&port=9,srv={dns}?type=SRV&refresh=1s",
            ];
            await RegisterAsync(source, 1, "127.0.0.11", "v1", "passing");
            await RegisterAsync(source, 2, "::1", "v2", "passing");
            await RegisterAsync(source, 3, "127.0.0.13", "v1", "critical");
            await using var agent = new TestAgent(shared.Server, "follower", _folder.Path, null, options);
            await UntilAsync("tagged", "127.0.0.11:1*1");
            await UntilAsync("prod/all", "127.0.0.11:1*1 127.0.0.13:3*3 ::1:2*2");
            await UntilAsync("a", "127.0.0.11:8080*1");
            await UntilAsync("aaaa", "::1:9*1");
            await UntilAsync("srv", "127.0.0.11:1*1 ::1:2*2");

            await RegisterAsync(source, 1, "127.0.0.12", "v1", "passing");
            await UntilAsync("tagged", "127.0.0.12:1*1");
            await UntilAsync("prod/all", "127.0.0.12:1*1 127.0.0.13:3*3 ::1:2*2");
            await UntilAsync("srv", "127.0.0.12:1*1 ::1:2*2");
        }

        await using (var restarted = new TestAgent(shared.Server, "follower", _folder.Path, null, options))
        {
            await UntilFailedAsync(restarted, "tagged");
            await UntilFailedAsync(restarted, "srv");
            Assert.Equal(8, (await restarted.GetAsync("/v1/agent/services?ns=*")).Json.EnumerateObject().Count());
        }

        await using var unconfigured = new TestAgent(shared.Server, "follower", _folder.Path);
        await UntilAsync("srv", "");
    }

    /// <summary>A query without EDNS would get three of them, in a response that does not say that it is truncated.</summary>
    [Fact]
    public async Task Discover_DnsNameWithManyInstances_FindsThemAll()
    {
        await using var source = await TestServer.StartAsync(change: s => s with { Dns = DnsTests.Options });
        var numbers = Enumerable.Range(1, 9).ToList();
        await Task.WhenAll(numbers.Select(n => RegisterAsync(source, n, $"127.0.0.2{n}", "v1", "passing")));

        await using var agent = new TestAgent(
            shared.Server, "many", _folder.Path, null, "--discover", $"many=dns://{source.Server.Dns}/db.service.consul");

        await UntilAsync("many", string.Join(' ', numbers.Select(n => $"127.0.0.2{n}:8080*1")));
    }

    [Theory]
    [InlineData("html", "<html>")]
    [InlineData("null", "[null]")]
    [InlineData("filtered", "[]")]
    [InlineData("invalid", """[{"Service":{"Address":"a b","Port":1}}]""")]
    public async Task Discover_BadResponse_KeepsTheLastSet(string name, string bad)
    {
        var body = """[{"Node":{"Address":"127.0.0.9"},"Service":{"Address":"","Port":1,"Tags":null,"Meta":null}},{"Service":{}}]""";
        await using var source = await FakeApp.StartAsync(http =>
        {
            http.Response.Headers["X-Consul-Index"] = "7";
            http.Response.Headers["X-Consul-Results-Filtered-By-ACLs"] = "true";
            return http.Response.WriteAsync(http.Request.Headers["X-Consul-Token"] == "theirs" ? body : "[]");
        });
        await File.WriteAllTextAsync(_folder.File("token"), "theirs\n");
        var url = $"consul://127.0.0.1:{source.Port}/db?token-file={_folder.File("token")}";
        await using var agent = new TestAgent(shared.Server, name, _folder.Path, null, "--discover", $"{name}={url}");
        await UntilAsync(name, "127.0.0.9:1*1");

        body = bad;
        await UntilFailedAsync(agent, name);

        Assert.Single((await agent.GetAsync("/v1/agent/services")).Json.EnumerateObject());
    }

    private static Task<Reply> RegisterAsync(TestServer source, int n, string address, string tag, string status) => source.MustPutAsync(
        "/v1/catalog/register", $$"""
        {"Node": "n{{n}}", "Address": "{{address}}", "Check": {"Name": "c", "Status": "{{status}}"},
         "Service": {"Service": "db", "Port": {{n}}, "Tags": ["{{tag}}"], "Weights": {"Passing": {{n}}, "Warning": 1} } }
        """);

    private static Task UntilFailedAsync(TestAgent agent, string service) => agent.UntilAsync(
        "/metrics", reply => reply.Text.Contains($"konsul_agent_discovery_up{{service=\"{service}\"}} 0", StringComparison.Ordinal));

    /// <param name="expected">Each instance as ADDRESS:PORT*WEIGHT.</param>
    private Task UntilAsync(string service, string expected)
    {
        return Eventually.TrueAsync(() => Instances() == expected, () => $"{service} has {Instances()}");

        string Instances() => string.Join(' ', shared.Server.Server.State.Catalog.Instances(service)
            .Select(s => $"{s.Address}:{s.Port}*{s.PassingWeight}").Order(StringComparer.Ordinal));
    }
}
