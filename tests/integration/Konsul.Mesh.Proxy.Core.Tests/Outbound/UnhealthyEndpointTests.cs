using System.Net.Sockets;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Management;
using Konsul.Mesh.Proxy.Core.Tests.Http.Http2;
using Konsul.Mesh.Proxy.Core.Tests.Traffic;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.TestKit.Network;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace Konsul.Mesh.Proxy.Core.Tests.Outbound;

/// <summary>"web" calls "api", which fails over to a healthy "backup". The caller's clock is manual.</summary>
public sealed partial class UnhealthyEndpointTests : IAsyncDisposable
{
    private const string Api = "api.default.dc1";
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(250);
    private readonly CertFactory _certs = new();
    private readonly ManualTimeProvider _time = new(DateTimeOffset.UtcNow);
    private readonly DisposalStack _running = new();
    private Sidecar _web = null!;
    private int _port;

    private IReadOnlyList<EndpointDescription> Endpoints => _web.Engine.Describe().Clusters.Single(c => c.Name == Api).Endpoints;

    public async ValueTask DisposeAsync()
    {
        await _running.DisposeAsync();
        _certs.Dispose();
    }

    [Theory]
    [InlineData(ServiceProtocol.Http, true, true)]
    [InlineData(ServiceProtocol.Http, false, true)]
    [InlineData(ServiceProtocol.Tcp, true, true)]
    [InlineData(ServiceProtocol.Tcp, true, false)]
    [InlineData(ServiceProtocol.Tcp, false, true)]
    public async Task Calls_WithFiveInstancesDown_AllReachTheFailoverTarget(ServiceProtocol protocol, bool isSidecarUp, bool kmux)
    {
        var port = isSidecarUp ? Own(await Sidecar.ForAppAsync(_certs, "api", FreePorts.Closed, protocol)).InboundPort : FreePorts.Closed;
        await StartAsync(protocol, [.. Enumerable.Repeat(port, 5)], kmux);

        for (var i = 0; i < 3; i++)
        {
            Assert.EndsWith("backup", await CallAsync("POST"), StringComparison.Ordinal);
        }

        Assert.All(Endpoints, e => Assert.Equal(1, e.ConnectFailures));
    }

    [Theory]
    [InlineData(ServiceProtocol.Http)]
    [InlineData(ServiceProtocol.Tcp)]
    public async Task Calls_WithMostInstancesSilent_AreSharedWithThoseThatAcceptConnections(ServiceProtocol protocol)
    {
        var healthy = await InstanceAsync("api", protocol);
        var silent = Own(await Sidecar.ForAppAsync(_certs, "api", Own(await FakeApp.SayingAsync("silent")).Port, protocol));
        await StartAsync(protocol, [healthy.InboundPort, silent.InboundPort, silent.InboundPort, FreePorts.Closed]);
        await _web.MustApplyAsync(s => s with
        {
            Endpoints = s.Endpoints.SetItem(Api, [.. s.Endpoints[Api].Select((e, i) => e with { IsSilent = i > 0 })]),
        });
        Assert.EndsWith("api", await CallAsync(), StringComparison.Ordinal);

        await Eventually.HoldsAsync("a silent instance serves", async () =>
        {
            _time.Advance(Tick);
            return (await CallAsync()).EndsWith("silent", StringComparison.Ordinal);
        });
        for (var i = 0; i < 4; i++)
        {
            Assert.StartsWith("HTTP/1.1 200", await CallAsync(), StringComparison.Ordinal);
        }

        Assert.Equal(("silent", 0), (Endpoints[3].Health, Endpoints[3].ConnectFailures));
    }

    [Fact]
    public async Task Connection_ToTheOnlyAppWhileItIsDown_IsReportedAsAnError()
    {
        var api = Own(await Sidecar.ForAppAsync(_certs, "api", FreePorts.Closed, ServiceProtocol.Tcp));
        await StartAsync(ServiceProtocol.Tcp, [api.InboundPort]);
        await ConfigureAsync(c => c with { Failover = [] });

        var call = CallAsync();
        await _time.FireShortTimersUntilAsync(call, Tick);

        Assert.Equal("", await call);
        var (_, edge) = await _web.EdgeAsync(stats => stats.Errors > 0);
        Assert.Equal(1, edge.Errors);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Connection_DeniedByAnIntention_DoesNotFailOver(bool kmux)
    {
        var api = await InstanceAsync("api", ServiceProtocol.Tcp);
        await api.MustApplyAsync(s => s with { Intentions = Sidecar.Policy("api", Model.Intentions.IntentionAction.Deny) });
        await StartAsync(ServiceProtocol.Tcp, [api.InboundPort], kmux);

        for (var i = 0; i < 7; i++)
        {
            Assert.Equal("", await CallAsync());
        }

        Assert.Equal(0, Endpoints[0].ConnectFailures);
    }

    [Theory]
    [InlineData(ServiceProtocol.Tcp)]
    [InlineData(ServiceProtocol.Http)]
    public async Task TcpCheck_WithTheAppDownAndItsSidecarUp_Fails(ServiceProtocol protocol)
    {
        var (up, down) = (await InstanceAsync("api", protocol), Own(await Sidecar.ForAppAsync(_certs, "api", FreePorts.Closed, protocol)));
        await StartAsync(protocol, [up.InboundPort, down.InboundPort]);
        var check = new ActiveHealthCheck { Interval = Tick, Timeout = Eventually.DefaultTimeout };
        await ConfigureAsync(c => c with { HealthCheck = check });

        await _time.AdvanceUntilAsync("the check fails", Tick, () => Endpoints[1].Health == "unhealthy");

        Assert.Equal("ok", Endpoints[0].Health);
        Assert.Empty(up.Engine.CollectTraffic().Edges);
    }

    [Theory]
    [InlineData(ServiceProtocol.Http, true, true, 10)]
    [InlineData(ServiceProtocol.Http, false, true, 22)]
    [InlineData(ServiceProtocol.Http, true, false, 10)]
    [InlineData(ServiceProtocol.Tcp, true, true, 22)]
    public async Task Calls_WhileThePathIsFrozen_FailOverAndReturnAfterwards(ServiceProtocol protocol, bool isGateway, bool kmux, int ticks)
    {
        using var relay = new FaultyRelay((await InstanceAsync("api", protocol)).InboundPort);
        await StartWithManualDeadlinesAsync(protocol, isGateway ? [relay.Port, relay.Port] : [relay.Port], kmux);
        var gateways = isGateway ? $"127.0.0.1:{relay.Port}" : "";
        await _web.MustApplyAsync(s => s with
        {
            Endpoints = s.Endpoints.SetItem(Api, [.. s.Endpoints[Api].Select(e => e with { Gateways = gateways })]),
        });
        foreach (var _ in Endpoints)
        {
            Assert.EndsWith("api", await CallAsync(), StringComparison.Ordinal);
        }

        await Eventually.TrueAsync(() => Endpoints.All(e => e.Pending == 0), () => Endpoints);
        _time.Advance(Tick / 10);
        relay.Freeze();
        var caught = CallAsync();
        await Eventually.TrueAsync(() => relay.Held > 0 && Endpoints.Any(e => e.Pending > 0), () => Endpoints);

        _time.Advance(9 * Tick);
        Assert.All(Endpoints, e => Assert.Equal("unreachable", e.Health));
        Assert.EndsWith("backup", await CallAsync("POST"), StringComparison.Ordinal);
        _time.Advance((ticks - 9) * Tick);
        await _time.AdvanceUntilAsync("the caught call ends", Tick / 10, () => caught.IsCompleted);
        Assert.EndsWith("backup", await caught, StringComparison.Ordinal);

        // The clock stands still during a call, so none of them may wait for a connect timeout.
        _time.Advance(TimeSpan.FromSeconds(11));
        Assert.EndsWith("backup", await CallAsync("POST"), StringComparison.Ordinal);

        relay.Thaw();
        await _time.AdvanceUntilAsync("the endpoints return", Tick, () => Endpoints.All(e => e.Health == "ok"));
        Assert.EndsWith("api", await CallAsync(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Calls_CaughtByAFrozenSidecar_AllFailOverDespiteTheRetryBudget(bool kmux)
    {
        using var relay = new FaultyRelay((await InstanceAsync("api", ServiceProtocol.Http)).InboundPort);
        await StartWithManualDeadlinesAsync(ServiceProtocol.Http, [relay.Port], kmux);
        Assert.EndsWith("api", await CallAsync(), StringComparison.Ordinal);
        await Eventually.TrueAsync(() => Endpoints[0].Pending == 0, () => Endpoints);
        _time.Advance(Tick / 10);
        relay.Freeze();
        var caught = Task.WhenAll(Enumerable.Range(0, 30).Select(_ => CallAsync()));
        await Eventually.TrueAsync(() => relay.Held > 0 && Endpoints[0].Pending == 30, () => Endpoints);

        _time.Advance(9 * Tick);
        Assert.EndsWith("backup", await CallAsync(), StringComparison.Ordinal);
        _time.Advance(13 * Tick);
        await _time.AdvanceUntilAsync("the caught calls end", Tick / 10, () => caught.IsCompleted);

        Assert.All(await caught, response => Assert.EndsWith("backup", response, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task LongPoll_BehindASidecarThatReplies_IsLeftAlone(bool kmux)
    {
        TaskCompletionSource arrived = new(), released = new();
        var app = Own(await FakeApp.StartAsync(_ => arrived.TrySetResult() ? released.Task : Task.CompletedTask));
        using var relay = new FaultyRelay(Own(await Sidecar.ForAppAsync(_certs, "api", app.Port)).InboundPort);
        await StartWithManualDeadlinesAsync(ServiceProtocol.Http, [relay.Port], kmux);
        var poll = CallAsync("POST");
        await Eventually.TrueAsync(() => arrived.Task.IsCompleted, () => Endpoints);

        // With the replies held back, only the probe's success restores health, so the clock cannot time that probe out.
        relay.Freeze();
        _time.Advance(8 * Tick);
        relay.Thaw();
        await Eventually.TrueAsync(() => Endpoints[0].Health == "ok", () => Endpoints);
        _time.Advance(40 * Tick);
        released.SetResult();

        Assert.StartsWith("HTTP/1.1 200", await poll, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(Lane.Fast)]
    [InlineData(Lane.Pipeline)]
    public async Task GrpcCalls_ThatAnAppRefuses_GoToAnotherWithTheirBody(Lane lane)
    {
        using var refusing = Http2App.Start(async (wire, _) =>
        {
            while (true)
            {
                if (await wire.ReadAsync() is (Http2Wire.Headers, var stream, _))
                {
                    await wire.SendAsync(Http2Wire.Frame(Http2Wire.Reset, 0, stream, 0, 0, 0, 7));
                }
            }
        });
        var options = Sidecar.LongTimeouts with { FastestLane = lane };
        var app = Own(await FakeApp.StartAsync(c => c.Request.Body.CopyToAsync(c.Response.Body), HttpProtocols.Http2));
        var bad = Own(await Sidecar.ForAppAsync(_certs, "api", refusing.Port, ServiceProtocol.Grpc, options));
        var good = Own(await Sidecar.ForAppAsync(_certs, "api", app.Port, ServiceProtocol.Grpc, options));
        var web = Own(await Sidecar.StartAsync(_certs, "web", options));
        var port = await web.AddUpstreamAsync("api", ServiceProtocol.Grpc, ("a", bad.InboundPort), ("b", good.InboundPort));
        using var client = Sidecar.Client(port);
        (client.DefaultRequestVersion, client.DefaultVersionPolicy) = (new Version(2, 0), HttpVersionPolicy.RequestVersionExact);

        for (var i = 0; i < 6; i++)
        {
            using var content = new StringContent($"body {i}");
            (content.Headers.ContentType, content.Headers.ContentLength) = (new("application/grpc"), null);
            using var response = await client.PostAsync("/echo.Echo/Say", content);
            Assert.Equal($"body {i}", await response.Content.ReadAsStringAsync());
        }

        Assert.NotEqual(0, refusing.Connections);
    }

    private T Own<T>(T running)
        where T : IAsyncDisposable => _running.Keep(running);

    private async Task<Sidecar> InstanceAsync(string service, ServiceProtocol protocol) =>
        Own(await Sidecar.ForAppAsync(_certs, service, Own(await FakeApp.SayingAsync(service)).Port, protocol));

    /// <summary>For a frozen path. The connect timeout also sets the checks of a silent endpoint to one for each tick.</summary>
    private async Task StartWithManualDeadlinesAsync(ServiceProtocol protocol, int[] ports, bool kmux)
    {
        await StartAsync(protocol, ports, kmux, transportTime: _time);
        await ConfigureAsync(c => c with { ConnectTimeout = TimeSpan.FromSeconds(5) });
    }

    private async Task StartAsync(
        ServiceProtocol protocol, int[] ports, bool kmux = true, Lane? lane = null, TimeProvider? transportTime = null)
    {
        var backup = await InstanceAsync("backup", protocol);
        var options = Sidecar.LongTimeouts with
        {
            UseKmux = kmux,
            EventLoops = 1,
            ConnectionsPerPeer = 1,
            FastestLane = lane ?? Sidecar.LongTimeouts.FastestLane,
            TransportTime = transportTime ?? TimeProvider.System,
        };
        _web = Own(await Sidecar.StartAsync(_certs, "web", options, time: _time));
        await _web.AddUpstreamAsync("backup", protocol, ("b", backup.InboundPort));
        _port = await _web.AddUpstreamAsync("api", protocol, [.. ports.Select((port, i) => ($"a{i}", port))]);
        await ConfigureAsync(c => c with
        {
            Failover = ["backup.default.dc1"],
            Balancing = new Balancing { Algorithm = BalancingAlgorithm.RoundRobin },
        });
    }

    private Task ConfigureAsync(Func<Cluster, Cluster> change) =>
        _web.MustApplyAsync(s => s with { Clusters = s.Clusters.SetItem(Api, change(s.Clusters[Api])) });

    /// <returns>The response up to the end of its body; empty if the connection was closed without one.</returns>
    private async Task<string> CallAsync(string method = "GET")
    {
        using var client = new TcpClient("127.0.0.1", _port);
        var request = $"{method} / HTTP/1.1\r\nHost: api\r\nConnection: close\r\n{(method == "GET" ? "" : "Content-Length: 0\r\n")}\r\n";
        await client.GetStream().WriteAsync(System.Text.Encoding.ASCII.GetBytes(request));
        return (await TcpEcho.ReadToEndAsync(client)).TrimEnd('\r', '\n', '0');
    }
}
