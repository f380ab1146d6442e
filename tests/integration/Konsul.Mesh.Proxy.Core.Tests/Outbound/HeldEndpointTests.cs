using System.Net.Sockets;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Clusters;
using Konsul.Mesh.Proxy.Core.Traffic;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;

namespace Konsul.Mesh.Proxy.Core.Tests.Outbound;

public sealed class HeldEndpointTests
{
    private const string Name = "api.default.dc1";
    private readonly CertFactory _certs = new();

    [Theory]
    [InlineData(1, 1, 20, 1, 2000)]
    [InlineData(19, 1, 20, 1, 500)]
    [InlineData(19, 1, 100, 1, 10_000)]
    [InlineData(3, 2, 0, 2, 0)]
    [InlineData(0, 2, 0, 2, 0)]
    public void Share_IsAtMostThatOfTheirNumber_UnlessItWasWidened(int ready, int held, int percent, int called, int share)
    {
        var endpoints = Enumerable.Range(0, ready + held).Select(i => new Endpoint($"{i}", "127.0.0.1", 1, 1))
            .Select((endpoint, i) => i < ready ? endpoint : Held(endpoint, percent));

        var selected = HeldEndpoints.Select([.. endpoints]);

        Assert.Equal((called, share), (selected.Endpoints.Length, selected.Share));
    }

    [Fact]
    public async Task HeldEndpoint_GetsItsShareOnTrial_NoneAfterwards_AndAllAsTheLastOne()
    {
        await using FakeApp oldApp = await FakeApp.SayingAsync("old"), newApp = await FakeApp.SayingAsync("new");
        await using var old = await Sidecar.ForAppAsync(_certs, "api", oldApp.Port);
        await using var held = await Sidecar.ForAppAsync(_certs, "api", newApp.Port);
        await using var web = await Sidecar.StartAsync(_certs, "web");
        using var client = Sidecar.Client(
            await web.AddUpstreamAsync("api", ServiceProtocol.Http, ("old", old.InboundPort), ("new", held.InboundPort)));

        await HoldAsync(web, percent: 20);
        var onTrial = await CountNewAsync(calls: 400);
        Assert.InRange(onTrial, 30, 140);
        await ReportedAsHeldAsync(web, stats => stats.Requests, onTrial);

        await HoldAsync(web, percent: 0);
        Assert.Equal(0, await CountNewAsync(calls: 100));

        await web.MustApplyAsync(s => s with
        {
            Endpoints = s.Endpoints.SetItem(Name, [.. s.Endpoints[Name].Select(e => e with { IsSilent = !e.IsHeld })]),
        });
        Assert.Equal(0, await CountNewAsync(calls: 100));

        await web.MustApplyAsync(s => s with { Endpoints = s.Endpoints.SetItem(Name, s.Endpoints[Name].RemoveAll(e => !e.IsHeld)) });
        Assert.Equal(10, await CountNewAsync(calls: 10));

        async Task<int> CountNewAsync(int calls)
        {
            var count = 0;
            for (var i = 0; i < calls; i++)
            {
                count += await client.GetStringAsync("/") == "new" ? 1 : 0;
            }

            return count;
        }
    }

    [Fact]
    public async Task Request_ThatARetrySaves_CountsAgainstTheHeldEndpoint()
    {
        await using var app = await FakeApp.SayingAsync("old");
        await using var old = await Sidecar.ForAppAsync(_certs, "api", app.Port);
        await using var web = await Sidecar.StartAsync(_certs, "web");
        using var client = Sidecar.Client(
            await web.AddUpstreamAsync("api", ServiceProtocol.Http, ("old", old.InboundPort), ("new", FreePorts.Next())));
        await HoldAsync(web, percent: 20);

        for (var i = 0; i < 200; i++)
        {
            Assert.Equal("old", await client.GetStringAsync("/"));
        }

        await ReportedAsHeldAsync(web, stats => stats.Outcomes.Retried, atLeast: 1);
    }

    [Theory]
    [InlineData(20, false)]
    [InlineData(20, true)]
    [InlineData(0, true)]
    public async Task HeldEndpoint_TakesEveryCall_WhenTheReleasedOneHasCrashed(int percent, bool isSilent)
    {
        await using var app = await FakeApp.SayingAsync("new");
        await using var held = await Sidecar.ForAppAsync(_certs, "api", app.Port);
        await using var web = await Sidecar.StartAsync(_certs, "web");
        using var client = Sidecar.Client(
            await web.AddUpstreamAsync("api", ServiceProtocol.Http, ("old", FreePorts.Next()), ("new", held.InboundPort)));
        await web.MustApplyAsync(s => s with
        {
            Endpoints = s.Endpoints.SetItem(Name, [.. s.Endpoints[Name].Select(e => e with { IsSilent = isSilent && e.Id == "old" })]),
        });
        await HoldAsync(web, percent);

        for (var i = 0; i < 50; i++)
        {
            Assert.Equal("new", await client.GetStringAsync("/"));
        }

        var ofHeld = web.Engine.CollectTraffic().Edges.Where(edge => edge.Key.Subset == "konsul-held");
        Assert.Equal(0, ofHeld.Sum(edge => edge.Value.Outcomes.Retried));
    }

    [Fact]
    public async Task HeldEndpoint_TakesEveryConnection_WhenTheReleasedOneHasCrashed()
    {
        using var echo = TcpEcho.Start();
        await using var held = await Sidecar.ForAppAsync(_certs, "api", echo.Port, ServiceProtocol.Tcp);
        await using var web = await Sidecar.StartAsync(_certs, "web");
        var port = await web.AddUpstreamAsync("api", ServiceProtocol.Tcp, ("old", FreePorts.Next()), ("new", held.InboundPort));
        await HoldAsync(web, percent: 20);

        for (var i = 0; i < 30; i++)
        {
            using var connection = new TcpClient("127.0.0.1", port);
            Assert.Equal("hello", await TcpEcho.RoundTripAsync(connection, "hello"));
        }
    }

    [Fact]
    public async Task RejectedEndpoint_TakesTheCalls_BeforeTheServersKnowThatTheOtherIsDead()
    {
        await using var app = await FakeApp.SayingAsync("new");
        await using var held = await Sidecar.ForAppAsync(_certs, "api", app.Port);
        await using var web = await Sidecar.StartAsync(_certs, "web");
        using var client = Sidecar.Client(
            await web.AddUpstreamAsync("api", ServiceProtocol.Http, ("old", FreePorts.Next()), ("new", held.InboundPort)));
        await HoldAsync(web, percent: 0);

        for (var call = 0; call < 10; call++)
        {
            Assert.Equal("new", await client.GetStringAsync("/"));
        }
    }

    [Fact]
    public async Task Connection_ThatAnotherEndpointSaves_CountsAgainstTheHeldEndpoint()
    {
        using var echo = TcpEcho.Start();
        await using var old = await Sidecar.ForAppAsync(_certs, "api", echo.Port, ServiceProtocol.Tcp);
        await using var web = await Sidecar.StartAsync(_certs, "web");
        var port = await web.AddUpstreamAsync("api", ServiceProtocol.Tcp, ("old", old.InboundPort), ("new", FreePorts.Next()));
        await HoldAsync(web, percent: 20);

        for (var i = 0; i < 200; i++)
        {
            using var connection = new TcpClient("127.0.0.1", port);
            Assert.Equal("hello", await TcpEcho.RoundTripAsync(connection, "hello"));
        }

        await ReportedAsHeldAsync(web, stats => stats.Errors, atLeast: 1);
    }

    private static Endpoint Held(Endpoint endpoint, int percent) =>
        endpoint with { IsDirectOnly = true, IsHeld = true, TrialPercent = percent };

    private static Task HoldAsync(Sidecar web, int percent) => web.MustApplyAsync(s => s with
    {
        Endpoints = s.Endpoints.SetItem(Name, [.. s.Endpoints[Name].Select(e => e.Id == "new" ? Held(e, percent) : e)]),
    });

    private static Task ReportedAsHeldAsync(Sidecar web, Func<EdgeStats, long> count, long atLeast)
    {
        var total = 0L;
        return Eventually.HoldsAsync("the calls are reported as held", () =>
        {
            total += web.Engine.CollectTraffic().Edges.Where(edge => edge.Key.Subset == "konsul-held").Sum(edge => count(edge.Value));
            return Task.FromResult(total >= atLeast);
        });
    }
}
