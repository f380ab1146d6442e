using System.Net;
using Konsul.Mesh.Etcd.Client;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Log;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Tests.Features.Diagnostics;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Cluster;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Server.Tests.Features.Versions;

/// <summary>Servers that are older than the oldest supported release. They are this build, announcing another version.</summary>
public sealed class OutdatedServerTests
{
    private const string Advice = "Upgrade through 0.5.0, or stop it and start the new version on its data.";

    [Fact]
    public async Task Start_BesideAnOlderRaftServer_WaitsUntilThatOneIsUpgraded()
    {
        using var log = new CapturedLog();
        await using var cluster = new ThreeServers();
        await cluster.StartAsync();
        await cluster.StopAsync(0);
        await cluster.StartAsync(0, settings => settings with { Version = "0.4.0" });
        await cluster.StopAsync(1);

        var starting = cluster.StartAsync(1, around: log.Attach);
        await AssertWaitsAsync(starting, log, "node-0");
        await cluster.StopAsync(0);
        await cluster.StartAsync(0);

        await starting;
        await cluster.WriteAsync(1, "/v1/kv/upgraded");
    }

    /// <summary>A waiting server does none of a leader's work, so dead nodes would stay healthy under it.</summary>
    [Fact]
    public async Task WaitingServer_MadeTheRaftLeader_HandsOverToTheOlderOne()
    {
        using var log = new CapturedLog();
        await using var cluster = new ThreeServers();
        await cluster.StartAsync();
        var waiting = await cluster.IdOfAsync(1);
        await cluster.StopAsync(0);
        await cluster.StartAsync(0, settings => settings with { Version = "0.4.0" });
        await cluster.StopAsync(1);
        var starting = cluster.StartAsync(1, around: log.Attach);
        await AssertWaitsAsync(starting, log, "node-0");

        await cluster.ChangeMembersAsync(0, "PUT", $"transfer-leader?id={waiting}");

        await Eventually.HoldsAsync("the older server leads", () => Task.FromResult(cluster[0].Server.Log.Status.Role == LogRole.Leader));
        Assert.DoesNotContain("Finish the rolling upgrade", await CheckAsync(cluster[2], "server-versions"), StringComparison.Ordinal);
        await cluster.StopAsync(0);
        await starting;
    }

    [Fact]
    public async Task Start_BesideAnOlderServerOnEtcd_WaitsUntilThatOneStops()
    {
        using var log = new CapturedLog();
        await using var etcd = await LocalEtcd.StartAsync();
        using var folder = new TemporaryFolder();
        ServerSettings On(ServerSettings settings, string node) => settings with
        {
            NodeName = node,
            KekFile = folder.File("kek"),
            Etcd = new EtcdSettings(new EtcdConnectionOptions { Endpoints = [etcd.Address] }, "/konsul/dc1/"),
        };
        Task<TestServer> starting;
        await using (await TestServer.StartAsync(change: settings => On(settings, "old") with { Version = "0.4.0" }))
        {
            starting = TestServer.StartAsync(change: settings => On(settings, "new"), around: log.Attach);
            await AssertWaitsAsync(starting, log, "old");
        }

        await using var server = await starting;
        Assert.Equal("true", (await server.PutAsync("/v1/kv/upgraded", "x")).Text);
        await Eventually.HoldsAsync("it leads", () => Task.FromResult(server.Server.Log.Status.Role == LogRole.Leader));
    }

    [Fact]
    public async Task Start_AfterAllServersOfAnOldReleaseStopped_NeedsOnlyAQuorum()
    {
        await using var cluster = new ThreeServers();
        await cluster.StartAsync();
        foreach (var member in cluster[0].Server.State.Cluster.Servers)
        {
            await RegisterAsync(cluster[0], member with { Version = "0.1.0" });
        }

        await cluster.CaughtUpAsync();
        await Task.WhenAll(Enumerable.Range(0, 3).Select(cluster.StopAsync));

        await Task.WhenAll(cluster.StartAsync(0), cluster.StartAsync(1));
        await cluster[0].MustPutAsync("/v1/config?ns=prod", """{"Kind":"service-defaults","Name":"api"}""");
        Assert.Contains("node-2: The server last ran 0.1.0", await CheckAsync(cluster[0], "server-versions"), StringComparison.Ordinal);

        await cluster.StartAsync(2);
        Assert.Equal("ok", await CheckAsync(cluster[2], "server-versions"));
    }

    [Fact]
    public async Task OlderServer_ThatRegisters_IsFencedOffAndReported()
    {
        using var log = new CapturedLog();
        await using var server = await TestServer.StartAsync(around: log.Attach);

        await RegisterAsync(server, new() { Id = "00000000000000a1", Name = "old", RaftAddress = "127.0.0.1:0", Version = "0.4.0" });

        Assert.StartsWith("error old: The server last ran 0.4.0", await CheckAsync(server, "server-versions"), StringComparison.Ordinal);
        await log.UntilAsync($"The server old last ran 0.4.0, and the servers need 0.5.0 or later. {Advice}");

        // No release before 0.5.0 knows this command, so applying it stops such a server.
        Assert.Contains("forget_rejection", (await server.GetAsync("/metrics")).Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("0.4.0", false)]
    [InlineData("0.5.0", true)]
    public async Task Secondary_GetsReplicatedRecords_OnlyIfItIsSupported(string version, bool isSupported)
    {
        using var primaryLog = new CapturedLog();
        using var secondaryLog = new CapturedLog();
        await using var primary = await TestServer.StartAsync(around: primaryLog.Attach);
        await primary.MustPutAsync("/v1/config", """{"Kind":"service-defaults","Name":"api"}""");

        await using var secondary = await TestServer.StartAsync(around: secondaryLog.Attach, change: settings => settings with
        {
            Version = version,
            Datacenter = "dc2",
            PrimaryDatacenter = "dc1",
            RetryJoinWan = [new HostPort("127.0.0.1", primary.Server.GrpcPort)],
        });

        await Eventually.HoldsAsync("the secondary is served or reported", async () =>
            HasEntry() || (await CheckAsync(primary, "datacenters")).Contains("dc2: The datacenter runs", StringComparison.Ordinal));
        Assert.Equal(isSupported, HasEntry());
        if (!isSupported)
        {
            await primaryLog.UntilAsync($"A server of datacenter dc2 runs 0.4.0, and the servers need 0.5.0 or later. {Advice}");
            await secondaryLog.UntilAsync("Upgrade this datacenter: the primary needs 0.5.0 or later.");
            Assert.False(HasEntry());
            Assert.Equal(HttpStatusCode.OK, (await primary.GetAsync("/v1/catalog/nodes?dc=dc2")).Status);
        }

        bool HasEntry() => secondary.Server.State.Config.Find("service-defaults", "api") is not null;
    }

    private static async Task AssertWaitsAsync(Task starting, CapturedLog log, string other)
    {
        var logged = log.UntilAsync($"This server waits for {other}, which runs 0.4.0, and the servers need 0.5.0 or later. {Advice}");
        Assert.Same(logged, await Task.WhenAny(starting, logged));
        await logged;
    }

    /// <summary>Writes what a server of an old release writes when it starts.</summary>
    private static async Task RegisterAsync(TestServer server, ServerMember member)
    {
        var service = new Model.Catalog.ServiceInstance { Node = member.Name, Id = "consul", Name = "consul" };
        var announcement = new Register
        {
            Node = server.Server.State.Catalog.Node(member.Name) ?? new() { Name = member.Name, Address = "127.0.0.1" },
            Services = [service with { Meta = service.Meta.Add("version", member.Version).AddRange(FeaturesOf(server, member)) }],
        };
        var registration = new Batch { Commands = [new RegisterServer { Server = member }, announcement] };
        await server.Server.Log.ProposeAsync(CommandCodec.Encode(registration));
    }

    /// <summary>A running server would register again if its features were gone.</summary>
    private static IEnumerable<KeyValuePair<string, string>> FeaturesOf(TestServer server, ServerMember member) =>
        server.Server.State.Catalog.Instance(member.Name, "consul")?.Meta.Remove("version").AsEnumerable() ?? [];

    private static async Task<string> CheckAsync(TestServer server, string id) =>
        CheckText.Of((await server.GetAsync("/v1/mesh/check")).Json, id);
}
