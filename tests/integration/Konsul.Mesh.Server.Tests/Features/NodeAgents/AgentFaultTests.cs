using System.Net;
using Grpc.Core;
using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Proxy.Control;
using Konsul.Mesh.Proxy.NodeAgent;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Network;
using Konsul.Mesh.Transport.Buffers;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Server.Tests.Features.NodeAgents;

public sealed class AgentFaultTests(SharedServer shared) : IClassFixture<SharedServer>, IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task DiskRefusesWrites_AFailureReachesTheServers_AndSurvivesARestart()
    {
        string[] declared = ["--service", "declared", "--service-port", $"{shared.Server.Server.HttpPort}"];
        await using (var agent = await StartAsync("full", null, declared))
        {
            await RegisterAsync(agent, "app", "1h");
            await BlockSavesAsync("node.json");
            await BlockSavesAsync("declared");
            File.Move(_folder.File("node.journal"), _folder.File("aside"));

            Assert.Equal(HttpStatusCode.OK, (await agent.PutAsync("/v1/agent/check/fail/service:app")).Status);
            await UntilAsync("full", "app", CheckStatus.Critical);
            var refused = await agent.PutAsync("/v1/agent/service/register", """{"Name":"new"}""");
            Assert.Equal(HttpStatusCode.InternalServerError, refused.Status);
        }

        File.Move(_folder.File("aside"), _folder.File("node.journal"), overwrite: true);
        await using var restarted = await StartAsync("full", null, declared);
        Assert.Equal("critical", await StatusAsync(restarted, "app"));
    }

    [Theory]
    [InlineData("recurse")]
    [InlineData("recurse&stale")]
    [InlineData("recurse&index=1")]
    public async Task List_TooLargeForTheCache_IsRelayedAsItArrives(string query)
    {
        await using var agent = await StartAsync("relays", null);
        for (var i = 0; i < 8; i++)
        {
            await shared.Server.MustPutAsync($"/v1/kv/relayed/{i}", new string('v', 400_000));
        }

        var reply = await agent.GetAsync($"/v1/kv/relayed/?{query}");

        Assert.Equal((8, "chunked"), (reply.Json.GetArrayLength(), reply.Headers["Transfer-Encoding"]));
    }

    [Fact]
    public async Task Ttl_KeepsRunningWhileTheAgentIsDown()
    {
        var clock = new ShiftedClock();
        await using (var agent = await StartAsync("down", clock))
        {
            await RegisterAsync(agent, "dead", "1h");
            await RegisterAsync(agent, "alive", "1h");
            clock.Shift = TimeSpan.FromMinutes(40);
            await agent.PutAsync("/v1/agent/check/pass/service:alive");
        }

        foreach (var (minutes, alive) in new[] { (70, "passing"), (110, "critical") })
        {
            clock.Shift = TimeSpan.FromMinutes(minutes);
            await using var agent = await StartAsync("down", clock);
            Assert.Equal(("critical", alive), (await StatusAsync(agent, "dead"), await StatusAsync(agent, "alive")));
            await UntilAsync("down", "dead", CheckStatus.Critical);
        }
    }

    [Fact]
    public async Task Ttl_ReportedWhileTheClockWasAhead_IsNotRenewedByARestart()
    {
        await using (var agent = await StartAsync("ahead", new ShiftedClock { Shift = TimeSpan.FromMinutes(30) }))
            await RegisterAsync(agent, "app", "1h");

        await using var restarted = await StartAsync("ahead", null);

        Assert.Equal("critical", await StatusAsync(restarted, "app"));
    }

    [Fact]
    public async Task Restart_AppsDiedMeanwhile_TheFirstHeartbeatFailsOnlyThem()
    {
        await using CheckTarget dead = await CheckTarget.StartAsync(), alive = await CheckTarget.StartAsync();
        await using (var agent = await StartAsync("back", null))
        {
            await RegisterAsync(agent, "ttl", "10m");
            foreach (var (name, check) in new[]
            {
                ("dead", $$"""{"HTTP":"{{dead.Url}}","Interval":"1h"}"""), ("alive", $$"""{"HTTP":"{{alive.Url}}","Interval":"1h"}"""),
                ("alias", """{"AliasService":"dead"}"""),
            })
            {
                await agent.PutAsync("/v1/agent/service/register", $$"""{"Name":"{{name}}","Check":{{check}} }""");
                await UntilAsync("back", name, CheckStatus.Passing);
            }
        }

        dead.Status = 500;
        var store = shared.Server.Server.Store;
        var first = new TaskCompletionSource<CatalogView>(TaskCreationOptions.RunContinuationsAsynchronously);
        var previous = store.View.Catalog.Node("back")!.Meta[AgentNodes.InstanceKey];
        store.Changed += change =>
        {
            if (change.After.Catalog.Node("back")?.Meta[AgentNodes.InstanceKey] != previous)
                first.TrySetResult(change.After.Catalog);
        };

        // The clock stands still, so the agent waits for its probes however busy the machine is.
        var clock = new ManualTimeProvider(DateTimeOffset.UtcNow.AddMinutes(20));
        await using var restarted = new TestAgent(shared.Server, "back", _folder.Path, clock);

        var checks = (await first.Task.WaitAsync(Eventually.DefaultTimeout)).Checks("back");
        Assert.Equal(["serfHealth", "service:alive"], checks.Where(c => c.Status == CheckStatus.Passing).Select(c => c.CheckId).Order());
    }

    [Fact]
    public async Task OfflineWrites_RightAfterAnOnlineWrite_DoNotConflictWithIt()
    {
        using var link = new FaultyRelay(shared.Server.Server.GrpcPort);
        string[] options = ["--mode", "edge", "--server", link.Address];
        await using (var online = await StartAsync("edge", null, options))
        {
            link.ResponseDelay = TimeSpan.FromMilliseconds(100);
            await online.PutAsync("/v1/kv/own", "0");
            link.Freeze();
        }

        // A restarted agent is offline without waiting for a timeout.
        await using var agent = new TestAgent(shared.Server, "edge", _folder.Path, null, options);
        await agent.UntilAsync("/v1/agent/edge", reply => reply.Status == HttpStatusCode.OK);
        await agent.PutAsync("/v1/kv/own", "1");
        await agent.PutAsync("/v1/kv/own", "2");
        link.ResponseDelay = TimeSpan.Zero;
        link.Thaw();

        await agent.UntilAsync("/v1/agent/edge", reply => reply.Json.GetProperty("Queued").GetInt32() == 0);
        Assert.Equal("2", (await shared.Server.GetAsync("/v1/kv/own?raw")).Text);
    }

    [Fact]
    public async Task QueuedWrite_DamagedOnDisk_HoldsTheQueueUntilItIsMovedAway()
    {
        using var link = new FaultyRelay(shared.Server.Server.GrpcPort);
        string[] options = ["--mode", "edge", "--server", link.Address];
        await using (await StartAsync("damaged", null, options))
            link.Freeze();
        await using var agent = new TestAgent(shared.Server, "damaged", _folder.Path, null, options);
        await agent.UntilAsync("/v1/agent/edge", reply => reply.Status == HttpStatusCode.OK);
        await agent.PutAsync("/v1/kv/damaged", "1");
        await agent.PutAsync("/v1/kv/sound", "2");
        var file = Directory.GetFiles(_folder.File("queue")).Min()!;
        await File.WriteAllTextAsync(file, "{");

        link.Thaw();
        await agent.UntilAsync("/v1/agent/edge", reply => reply.Text.Contains(Path.GetFileName(file), StringComparison.Ordinal));
        Assert.Equal(2, (await agent.GetAsync("/v1/agent/edge")).Json.GetProperty("Queued").GetInt32());
        File.Delete(file);

        await agent.UntilAsync("/v1/agent/edge", reply => reply.Json.GetProperty("Queued").GetInt32() == 0);
        Assert.Equal("2", (await shared.Server.GetAsync("/v1/kv/sound?raw")).Text);
        Assert.DoesNotContain("Problem", (await agent.GetAsync("/v1/agent/edge")).Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task OfflineListing_ThatExceedsTheMemoryLimit_IsRefused_ButItsKeysAreListed()
    {
        using var link = new FaultyRelay(shared.Server.Server.GrpcPort);
        string[] options = ["--mode", "edge", "--server", link.Address];
        await using (await StartAsync("large", null, options))
            link.Freeze();
        var ceiling = new MemoryCeiling(new Collector(new NoMemory(), new BufferBudget().Pool, TimeProvider.System), 32 * 100_000);
        await using var agent = new TestAgent(shared.Server, "large", _folder.Path, null, ceiling, options);
        await agent.UntilAsync("/v1/agent/edge", reply => reply.Status == HttpStatusCode.OK);
        await agent.PutAsync("/v1/kv/large/a/1", new string('a', 60_000));
        await agent.PutAsync("/v1/kv/large/b/1", new string('b', 60_000));

        var whole = await agent.GetAsync("/v1/kv/large/?recurse");

        Assert.Equal(HttpStatusCode.ServiceUnavailable, whole.Status);
        Assert.Contains("?keys", whole.Text, StringComparison.Ordinal);
        Assert.Equal("""["large/a/1","large/b/1"]""", (await agent.GetAsync("/v1/kv/large/?keys")).Text);
        Assert.Equal(60_000, (await agent.GetAsync("/v1/kv/large/a/?recurse")).Json[0].GetProperty("Value").GetBytesFromBase64().Length);
    }

    [Fact]
    public async Task SameNameAndAddress_TheSecondAgentIsRefused()
    {
        using var other = new TemporaryFolder();
        await using var first = await StartAsync("twin", null);
        await using var second = new TestAgent(shared.Server, "twin", other.Path);

        await second.UntilAsync("/health/ready", reply => reply.Text.Contains("taken by another agent", StringComparison.Ordinal));
        await first.ReadyAsync();
        Assert.Equal(HttpStatusCode.ServiceUnavailable, (await second.GetAsync("/ready")).Status);
        Assert.Equal(HttpStatusCode.OK, (await first.GetAsync("/ready")).Status);
    }

    [Fact]
    public async Task StaleRead_WithoutAQuorum_IsServedByTheLastServer()
    {
        await using var servers = new ThreeServers { WaitsForLeader = false };
        await servers.StartAsync();
        await servers.WriteAsync(0, "/v1/kv/last");
        await using var agent = new TestAgent(servers[0], "stale", _folder.Path);
        await agent.ReadyAsync();
        await Task.WhenAll(servers.StopAsync(1), servers.StopAsync(2));

        var (key, nodes) = (agent.GetAsync("/v1/kv/last?raw&stale"), agent.GetAsync("/v1/catalog/nodes?stale"));

        Assert.Equal("x", (await key).Text);
        Assert.Equal((HttpStatusCode.OK, "false"), ((await nodes).Status, (await nodes).Headers["X-Consul-KnownLeader"]));
    }

    [Fact]
    public async Task StaleRead_TheLastServerRestarted_IsServed_ButNothingElse()
    {
        await using var servers = new ThreeServers();
        await servers.StartAsync();
        await servers.WriteAsync(0, "/v1/kv/last");
        await servers.WriteAsync(0, "/v1/kv/later"); // The commit index reaches the disk with the next entry.
        var address = new HostPort("127.0.0.1", FreePorts.Next());
        await using (var first = new TestAgent(servers[0], "stale", _folder.Path))
            await first.ReadyAsync();
        await Task.WhenAll(Enumerable.Range(0, 3).Select(servers.StopAsync));

        var starting = servers.StartAsync(0, s => s with { Grpc = address });
        await using var agent = new TestAgent(shared.Server, "stale", _folder.Path, null, "--server", $"{address}");

        await agent.UntilAsync("/v1/kv/last?raw&stale", reply => reply.Text == "x");
        var trust = new ServerTrust(null, _folder.Path, TimeProvider.System, NullLogger.Instance);
        using var link = new ServerLink($"{address}", trust.Validate, TimeProvider.System);
        using var signing = new Wire.V1.Certificates.CertificatesClient(link.Invoker).SignAsync(new());
        Assert.Equal(StatusCode.Unavailable, (await Assert.ThrowsAsync<RpcException>(() => signing.ResponseAsync)).StatusCode);
        await Task.WhenAll(starting, servers.StartAsync(1));
        await agent.UntilAsync("/v1/kv/last?raw&consistent", reply => reply.Text == "x");
    }

    private static async Task RegisterAsync(TestAgent agent, string name, string ttl)
    {
        await agent.PutAsync("/v1/agent/service/register", $$"""{"Name":"{{name}}","Check":{"TTL":"{{ttl}}"} }""");
        Assert.Equal(HttpStatusCode.OK, (await agent.PutAsync($"/v1/agent/check/pass/service:{name}")).Status);
    }

    private static async Task<string> StatusAsync(TestAgent agent, string id) =>
        (await agent.GetAsync($"/v1/agent/health/service/id/{id}?format=text")).Text;

    /// <summary>Puts a directory at the file's temporary name, which is taken while a background save is in progress.</summary>
    private Task<TimeSpan> BlockSavesAsync(string file) => Eventually.HoldsAsync(
        $"{file} is not being saved", () => Task.FromResult(Directory.CreateDirectory(_folder.File($"{file}.new")).Exists));

    private Task UntilAsync(string node, string id, CheckStatus status) =>
        Eventually.TrueAsync(() => shared.Server.Server.State.Catalog.Check(node, $"service:{id}")?.Status == status, () => id);

    private async Task<TestAgent> StartAsync(string node, TimeProvider? time, params string[] options)
    {
        var agent = new TestAgent(shared.Server, node, _folder.Path, time, options);
        await agent.ReadyAsync();
        return agent;
    }

    private sealed class ShiftedClock : TimeProvider
    {
        public TimeSpan Shift { get; set; }

        public override DateTimeOffset GetUtcNow() => base.GetUtcNow() + Shift;
    }

    private sealed class NoMemory : IProcessMemory
    {
        public long PrivateBytes() => 0;

        public long SharedBytes() => 0;

        public void ReleaseUnused() => throw new NotSupportedException();
    }
}
