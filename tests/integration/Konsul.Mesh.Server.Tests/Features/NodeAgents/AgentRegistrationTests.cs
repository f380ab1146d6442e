using System.Globalization;
using System.Net;
using Konsul.Mesh.Api.Features.Workloads;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Network;

namespace Konsul.Mesh.Server.Tests.Features.NodeAgents;

/// <summary>The agents' clocks stand still once they are ready, so no heartbeat or timeout can cover for a missed step.</summary>
public sealed class AgentRegistrationTests(SharedServer shared) : IClassFixture<SharedServer>, IDisposable
{
    private const string RegisterPath = "/v1/agent/service/register";

    private readonly TemporaryFolder _folder = new();
    private readonly ManualTimeProvider _clock = new(DateTimeOffset.UtcNow);

    private CatalogView Catalog => shared.Server.Server.State.Catalog;

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Registration_TakesOneRequestToTheServers()
    {
        await using var agent = await StartAsync("quick");
        var heartbeats = await HeartbeatsAsync();

        for (var port = 1; port <= 10; port++)
        {
            await agent.PutAsync(RegisterPath, $$"""{"Name":"app","Port":{{port}},"Check":{"TTL":"1h"} }""");
            Assert.Equal(port, Catalog.Instance("quick", "app")?.Port);
        }

        // The server may count the last heartbeat of the start after it has answered it.
        Assert.InRange(await HeartbeatsAsync() - heartbeats, 0, 1);
    }

    [Fact]
    public async Task EachKindOfChange_RightAfterARegistration_IsInTheCatalogAtItsResponse()
    {
        await using var agent = await StartAsync("steps");

        await agent.PutAsync(RegisterPath, """{"Name":"a","Check":{"TTL":"1h"} }""");
        await agent.PutAsync("/v1/agent/check/pass/service:a");
        Assert.Equal(CheckStatus.Passing, Catalog.Check("steps", "service:a")?.Status);

        await agent.PutAsync(RegisterPath, """{"Name":"a","Port":2,"Check":{"TTL":"1h","Status":"warning"} }""");
        var atAgent = await agent.GetAsync("/v1/agent/checks");
        Assert.Contains($"\"{Catalog.Check("steps", "service:a")!.Status}\"", atAgent.Text, StringComparison.OrdinalIgnoreCase);

        await agent.PutAsync(RegisterPath, """{"Name":"b","Check":{"CheckID":"old","TTL":"1h"} }""");
        await agent.PutAsync($"{RegisterPath}?replace-existing-checks", """{"Name":"b","Check":{"CheckID":"new","TTL":"1h"} }""");
        Assert.Equal((false, true), (Catalog.Check("steps", "old") is not null, Catalog.Check("steps", "new") is not null));

        await agent.PutAsync(RegisterPath, """{"Name":"c"}""");
        await agent.PutAsync("/v1/agent/service/deregister/c");
        Assert.Null(Catalog.Instance("steps", "c"));

        await agent.PutAsync("/v1/agent/check/register", """{"Name":"disk","TTL":"1h"}""");
        Assert.NotNull(Catalog.Check("steps", "disk"));
        await agent.PutAsync("/v1/agent/check/deregister/disk");
        Assert.Null(Catalog.Check("steps", "disk"));
    }

    [Theory]
    [InlineData(false, "mine")]
    [InlineData(true, "theirs")]
    public async Task ChangeInTheCatalog_BeforeTheNextHeartbeat_IsNoticed(bool overridesTags, string tag)
    {
        var (node, flag) = ($"drift-{tag}", overridesTags ? "true" : "false");
        await using var agent = await StartAsync(node);
        await agent.PutAsync(RegisterPath, $$"""{"Name":"app","Port":1,"Tags":["mine"],"EnableTagOverride":{{flag}} }""");

        await shared.Server.PutAsync("/v1/catalog/register", $$"""
            {"Node":"{{node}}","SkipNodeUpdate":true,"Service":{"Service":"app","Port":2,"Tags":["theirs"],"EnableTagOverride":{{flag}} } }
            """);
        Assert.Equal(2, Catalog.Instance(node, "app")?.Port);

        await AdvanceUntilAsync(() => Task.FromResult(Catalog.Instance(node, "app")?.Port == 1));
        Assert.Equal([tag], Catalog.Instance(node, "app")!.Tags);
    }

    [Fact]
    public async Task CheckResults_DoNotWaitToShareABarrierWithOtherHeartbeats()
    {
        await using var server = await TestServer.StartAsync(new ManualTimeProvider(DateTimeOffset.UtcNow));
        await using var agent = new TestAgent(server, "busy", _folder.Path);
        await agent.ReadyAsync();
        await agent.PutAsync(RegisterPath, """{"Name":"app","Check":{"TTL":"1h"} }""");

        for (var i = 0; i < 2 * BarrierBatcher.ImmediatePerSecond; i++)
        {
            var (verb, status) = i % 2 == 0 ? ("pass", CheckStatus.Passing) : ("warn", CheckStatus.Warning);
            await agent.PutAsync($"/v1/agent/check/{verb}/service:app");
            Assert.Equal(status, server.Server.State.Catalog.Check("busy", "service:app")?.Status);
        }
    }

    [Fact]
    public async Task ConcurrentRegistrations_AreEachInTheCatalogAtTheirResponse()
    {
        await using var agent = await StartAsync("crowd");

        await Task.WhenAll(Enumerable.Range(0, 50).Select(async i =>
        {
            await agent.PutAsync(RegisterPath, $$"""{"Name":"app-{{i}}"}""");
            Assert.NotNull(Catalog.Instance("crowd", $"app-{i}"));
        }));
    }

    [Theory]
    [InlineData("agent")]
    [InlineData("disk")]
    public async Task EarlyAcknowledgment_DoesNotWaitForTheServers_ButAShutdownDoes(string level)
    {
        using var link = new FaultyRelay(shared.Server.Server.GrpcPort);
        await using (var agent = await StartAsync(level, "--server", link.Address, "--acknowledge", level))
        {
            link.Freeze();
            Assert.Equal(HttpStatusCode.OK, (await agent.PutAsync(RegisterPath, """{"Name":"first"}""")).Status);
            Assert.Equal(HttpStatusCode.OK, (await agent.PutAsync(RegisterPath, """{"Name":"last"}""")).Status);
            Assert.Equal(HttpStatusCode.OK, (await agent.GetAsync("/v1/agent/service/last")).Status);
            Assert.Null(Catalog.Instance(level, "last"));
            link.ResponseDelay = TimeSpan.FromMilliseconds(100);
            link.Thaw();
        }

        Assert.NotNull(Catalog.Instance(level, "last"));
    }

    private async Task<double> HeartbeatsAsync() => (await shared.Server.GetAsync("/metrics")).Text.Split('\n')
        .Where(line => line.StartsWith("konsul_http_requests_total", StringComparison.Ordinal))
        .Where(line => line.Contains("/agent/sync", StringComparison.Ordinal))
        .Select(line => double.Parse(line.Split(' ')[^1], CultureInfo.InvariantCulture))
        .Aggregate((a, b) => a + b);

    private async Task<TestAgent> StartAsync(string node, params string[] options)
    {
        var agent = new TestAgent(shared.Server, node, _folder.Path, _clock, options);
        await AdvanceUntilAsync(async () => (await agent.GetAsync("/health/ready")).Status == HttpStatusCode.OK);

        // This waits for any heartbeat that the last step of the clock has started.
        await agent.PutAsync(RegisterPath, """{"Name":"started"}""");
        await Eventually.TrueAsync(() => Catalog.Instance(node, "started") is not null, () => node);
        return agent;
    }

    private Task<TimeSpan> AdvanceUntilAsync(Func<Task<bool>> holds) => Eventually.HoldsAsync("the agent catches up", () =>
    {
        _clock.Advance(TimeSpan.FromMilliseconds(50));
        return holds();
    });
}
