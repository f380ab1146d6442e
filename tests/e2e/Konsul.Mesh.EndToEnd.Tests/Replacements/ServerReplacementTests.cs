using System.Text.Json.Nodes;
using Konsul.Mesh.EndToEnd.Tests.Deployments;
using Konsul.Mesh.EndToEnd.Tests.Soak;
using Konsul.Mesh.TestKit.Network;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Replacements;

public sealed class ServerReplacementTests(ITestOutputHelper output)
{
    [Fact]
    public async Task Servers_ReplacedOneByOneUnderNewNames_KeepTheirQuorum_AndOneThatWasOnlyCutOffReturns()
    {
        var run = new SoakRun(output);
        await using var replacer = await Replacer.CreateAsync(run, "servers", isPeered: false);
        var mesh = replacer.Mesh;
        await replacer.StartAsync();

        await replacer.ReplaceAsync(new(Role.Server, "dc1", Successor.StartedAfter, IsAbrupt: true));
        await replacer.ReplaceAsync(new(Role.Server, "dc1", Successor.StartedAfter, IsAbrupt: true));
        await replacer.ReplaceAsync(new(Role.Server, "dc1", Successor.StartedBefore, IsAbrupt: false));
        var nodes = (await mesh.CallAsync("dc1", HttpMethod.Get, "/v1/catalog/service/consul"))!.AsArray().Select(s => (string?)s!["Node"]);
        Assert.Equal(mesh.All(Role.Server, "dc1").Select(server => server.Name).Order(), nodes.Order());

        var absent = mesh.All(Role.Server, "dc1")[0];
        var site = mesh.Hosts.Names.ToList().IndexOf(absent.Host);
        var others = Enumerable.Range(0, mesh.Hosts.Names.Count).Except([site]);
        mesh.Withdraw(absent);
        await mesh.Hosts.Network.CutAsync(others.SelectMany(other => (Link[])[new(site, other), new(other, site)]));
        await replacer.StartNewAsync(absent);
        await mesh.Hosts.Network.HealAsync();
        mesh.Admit(absent);
        await mesh.UntilServersSettleAsync("dc1");
        await replacer.JudgeAsync("the return");

        output.WriteLine(replacer.Summary);
        run.AssertNoViolation();
    }

    [Theory]
    [InlineData("raft")]
    [InlineData("etcd")]
    public async Task Follower_OnAnEarlierCopyOfItsDisk_RejoinsByItself(string engine)
    {
        await using var deployment = await Deployment.CreateAsync();
        await deployment.StartServersAsync(engine);
        var health = await HealthAsync(deployment, "s0");
        var follower = (string)health.First(server => !(bool)server!["Leader"]!)!["Name"]!;
        var disk = deployment.Hosts.PathOf($"disk-{follower}/data");

        await DiskCopy.TakeAsync(deployment[follower], disk);
        await deployment.CallAsync(follower, HttpMethod.Put, "/v1/kv/later", 1);
        await deployment.StopAsync(follower, Signal.Kill);
        DiskCopy.Restore(disk);
        deployment.StartAgain(follower);

        await Deployment.UntilAsync("the follower has caught up", async () =>
        {
            deployment[follower].ThrowIfEnded();
            Assert.Equal("1", await deployment.CallAsync(follower, HttpMethod.Get, "/v1/kv/later?raw&stale"));
            await HealthAsync(deployment, follower);
        });
        Assert.Equal(engine == "raft", deployment[follower].Output.Contains("has lost log entries", StringComparison.Ordinal));
    }

    [Fact]
    public async Task ServerOnEtcd_UnderANewName_RetiresTheDeadOne_WhichCanStillReturn()
    {
        await using var deployment = await Deployment.CreateAsync("s3");
        await deployment.StartServersAsync("etcd");
        await Task.Delay(TimeSpan.FromSeconds(7));

        await deployment.StopAsync("s2", Signal.Kill);
        deployment.Start("s3", "s3", deployment.CommandOf("s2").Replace("disk-s2", "disk-s3").Replace("addr s2.test", "addr s3.test"));

        await UntilHealthyAsync(deployment, "s0", "s1", "s3");
        deployment.StartAgain("s2");
        await UntilHealthyAsync(deployment, "s0", "s1", "s2", "s3");
    }

    private static Task<TimeSpan> UntilHealthyAsync(Deployment deployment, params string[] servers) => Deployment.UntilAsync(
        $"the servers are {string.Join(", ", servers)}",
        async () => Assert.Equal(servers, (await HealthAsync(deployment, "s0")).Select(server => (string?)server!["Name"]).Order()));

    /// <summary>Waits until all servers are healthy.</summary>
    private static async Task<JsonArray> HealthAsync(Deployment deployment, string server)
    {
        var health = "";
        await Deployment.UntilAsync(
            "the servers are healthy",
            async () => health = await deployment.CallAsync(server, HttpMethod.Get, "/v1/operator/autopilot/health"));
        return JsonNode.Parse(health)!["Servers"]!.AsArray();
    }
}
