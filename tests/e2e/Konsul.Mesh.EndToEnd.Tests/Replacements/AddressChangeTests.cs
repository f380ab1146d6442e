using System.Text.Json.Nodes;
using Konsul.Mesh.EndToEnd.Tests.Deployments;

namespace Konsul.Mesh.EndToEnd.Tests.Replacements;

/// <summary>A host gets another IP address while its programs run.</summary>
public sealed class AddressChangeTests(ITestOutputHelper output)
{
    private const string Options = $"--server servers.test:8503 --token {Deployment.RootToken}";

    [Fact]
    public async Task DetectedAddresses_OfSidecarsAndAgents_FollowTheHost()
    {
        await using var deployment = await Deployment.CreateAsync();
        var hosts = deployment.Hosts;
        await deployment.StartServersAsync("raft");
        await deployment.StartWorkloadsAsync(useNames: false);
        deployment.Start("agent-api0", "api0", $"konsul-proxy agent --node agent --agent-addr 127.0.0.1:18500 {Options}");
        await deployment.UntilServingAsync();
        await UntilNodeAsync(deployment, "agent", hosts["api0"].Address);

        // The caller too, whose open connections are then dead without its knowing.
        await Task.WhenAll(Deployment.Workloads.Select(host => hosts.Network.ReaddressAsync(hosts[host])));

        using var web = hosts.Client("web0", 8080);
        web.Timeout = TimeSpan.FromSeconds(1);
        HashSet<string> served = [];
        var recovery = await Deployment.UntilAsync("both instances serve", async () =>
        {
            served.UnionWith(await Task.WhenAll(Enumerable.Range(0, 4).Select(_ => web.GetStringAsync("/"))));
            Assert.Equal(2, served.Count);
        });
        output.WriteLine($"Both instances served after {recovery.TotalSeconds:0.0} s.");
        await UntilNodeAsync(deployment, "agent", hosts["api0"].Address);
        await UntilNodeAsync(deployment, "api0", hosts["api0"].Address);
        Assert.Equal(["api0", "api1"], await deployment.PassingAsync("s0", "api"));
    }

    [Fact]
    public async Task ConfiguredAddresses_AreReportedUntilTheHostHasThemAgain()
    {
        await using var deployment = await Deployment.CreateAsync();
        var (hosts, address) = (deployment.Hosts, deployment.Hosts["api0"].Address);
        await deployment.StartServersAsync("raft");
        hosts.StartApp("api0", "return 200");
        deployment.Start("api0", "api0", $"konsul-proxy sidecar --service api --service-port 8080 --service-address {address} {Options}");
        deployment.Start(
            "agent-api0", "api0", $"konsul-proxy agent --node agent --agent-addr 127.0.0.1:18500 --advertise-addr {address} {Options}");
        await Deployment.UntilAsync("api passes", async () => Assert.Single(await deployment.PassingAsync("s0", "api")));
        await UntilNodeAsync(deployment, "agent", address);
        var complaint = $"no longer has the configured address {address}";

        await hosts.Network.ReaddressAsync(hosts["api0"]);

        await Deployment.UntilAsync("check names the address", async () =>
        {
            var check = hosts.Start("s0", $"konsulctl check --token {Deployment.RootToken}");
            await check.WaitForExitAsync();
            Assert.Contains(complaint, check.Output, StringComparison.Ordinal);
            Assert.Contains(complaint, await deployment.CallAsync("s0", HttpMethod.Get, "/v1/health/node/agent"), StringComparison.Ordinal);
        });
        await hosts.Network.ReaddressAsync(hosts["api0"]);
        await Deployment.UntilAsync("nothing is reported", async () =>
        {
            Assert.Single(await deployment.PassingAsync("s0", "api"));
            Assert.DoesNotContain(
                complaint, await deployment.CallAsync("s0", HttpMethod.Get, "/v1/health/state/any"), StringComparison.Ordinal);
        });
    }

    private static Task<TimeSpan> UntilNodeAsync(Deployment deployment, string node, string address) => Deployment.UntilAsync(
        $"{node} is at {address}",
        async () =>
        {
            var entry = JsonNode.Parse(await deployment.CallAsync("s0", HttpMethod.Get, $"/v1/catalog/node/{node}"));
            Assert.Equal(address, (string?)entry?["Node"]!["Address"]);
        });
}
