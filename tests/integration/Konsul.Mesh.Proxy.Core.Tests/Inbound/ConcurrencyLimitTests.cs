using System.Collections.Concurrent;
using System.Net;
using System.Net.WebSockets;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace Konsul.Mesh.Proxy.Core.Tests.Inbound;

/// <summary>The concurrency limit between real sidecars, on the destination's manual clock. The app holds each call to /hold.</summary>
public sealed class ConcurrencyLimitTests : IAsyncDisposable
{
    private const string Api = "api.default.dc1";

    private readonly CertFactory _certs = new();
    private readonly ManualTimeProvider _time = new(TimeProvider.System.GetUtcNow());
    private readonly List<IAsyncDisposable> _running = [];
    private readonly ConcurrentQueue<string> _arrivals = new();
    private readonly SemaphoreSlim _releases = new(0);
    private ServiceProtocol _protocol;
    private Sidecar _api = null!;

    public static MatrixTheoryData<Lane, ServiceProtocol> Ways =>
        new([Lane.Fast, Lane.Pipeline], [ServiceProtocol.Http, ServiceProtocol.Http2, ServiceProtocol.Grpc]);

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task Calls_BeyondTheLimit_WaitAndTakeTurnsByCaller(Lane lane, ServiceProtocol protocol)
    {
        await StartApiAsync(lane, protocol);
        using var batch = await CallerAsync("batch");
        using var web = await CallerAsync("web");
        List<Task<HttpResponseMessage>> calls = [await HoldAsync(batch, "b0")];
        calls.AddRange(await WaitAsync(batch, "batch", "b1"), await WaitAsync(batch, "batch", "b2"), await WaitAsync(batch, "batch", "b3"));
        calls.Add(await WaitAsync(web, "web", "w1"));

        _releases.Release(calls.Count);

        Assert.All(await Task.WhenAll(calls), response => Assert.Equal(HttpStatusCode.OK, response.StatusCode));
        Assert.Equal(["b0", "b1", "w1", "b2", "b3"], _arrivals);
        Assert.Equal(1, _api.Metrics.Concurrency.Limit.Value);
    }

    [Fact]
    public async Task MaxAppConnections_IsTheSameQueue_OnTheFastPath()
    {
        var options = Sidecar.LongTimeouts with { ConcurrencyLimit = 1, FastestLane = Lane.Fast };
        await StartApiAsync(options, ServiceProtocol.Http, inbound => inbound with { ConcurrencyLimit = 5, CallerPriority = ["web"] });
        using var batch = await CallerAsync("batch");
        using var web = await CallerAsync("web");
        Task[] calls = [await HoldAsync(batch, "b0"), await WaitAsync(batch, "batch", "b1"), await WaitAsync(web, "web", "w1")];

        _releases.Release(calls.Length);
        await Task.WhenAll(calls);
        await _api.EndedAsync(calls.Length);

        Assert.Equal(["b0", "w1", "b1"], _arrivals);
        Assert.Equal(calls.Length, _api.RequestsIn(Lane.Fast));
    }

    [Fact]
    public async Task OutsideClients_OfAGateway_TakeTurns_WhateverAddressTheyClaim()
    {
        await StartApiAsync(Lane.Fast, ServiceProtocol.Http);
        var gateway = await SidecarAsync("gateway");
        await gateway.AddUpstreamAsync("api", ServiceProtocol.Http, ("a", _api.InboundPort));
        var port = await gateway.AddIngressAsync(usesTls: false);
        using var greedy = Sidecar.Client(port);
        using var quiet = Sidecar.Client(port, handler => handler.ConnectCallback = ConnectFromAnotherAddressAsync);
        List<Task> calls = [await HoldAsync(greedy, "g0")];
        for (var i = 1; i <= 3; i++)
        {
            greedy.DefaultRequestHeaders.Remove("X-Forwarded-For");
            greedy.DefaultRequestHeaders.Add("X-Forwarded-For", $"192.0.2.{i}");
            calls.Add(await WaitAsync(greedy, "gateway", $"g{i}"));
        }

        calls.Add(await WaitAsync(quiet, "gateway", "q1"));
        _releases.Release(calls.Count);
        await Task.WhenAll(calls);

        Assert.Equal(["g0", "g1", "q1", "g2", "g3"], _arrivals);
    }

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task Post_ThatWaitsTooLong_IsServedByAnotherInstance(Lane lane, ServiceProtocol protocol)
    {
        await StartApiAsync(lane, protocol);
        var caller = await SidecarAsync("web");
        using var web = Sidecar.Client(await caller.AddUpstreamAsync("api", protocol, ("a", _api.InboundPort)));
        _ = await HoldAsync(web, "held");
        web.DefaultRequestHeaders.Add("grpc-timeout", "500m");
        var waiting = await WaitAsync(web, "web", "waiting");
        var spare = await FakeApp.StartAsync(context => context.Request.Body.CopyToAsync(context.Response.Body), AppProtocols);
        var other = await Sidecar.ForAppAsync(_certs, "api", spare.Port, protocol);
        _running.AddRange(spare, other);
        await caller.SetEndpointsAsync("api", ("a", _api.InboundPort), ("b", other.InboundPort));

        _time.Advance(TimeSpan.FromSeconds(1));

        Assert.Equal("waiting", await (await waiting).Content.ReadAsStringAsync());
        Assert.Equal(1, _api.Metrics.Concurrency.Refused("web").Value);
    }

    [Fact]
    public async Task Refusals_AreNotRepeatedAtTheSameInstance_AndEjectNothing()
    {
        await StartApiAsync(Lane.Fast, ServiceProtocol.Http);
        var caller = await SidecarAsync("web");
        using var web = Sidecar.Client(await caller.AddUpstreamAsync("api", ServiceProtocol.Http, ("a", _api.InboundPort)));
        var ejection = new OutlierDetection { MaxEjectionPercent = 100 };
        await caller.MustApplyAsync(s =>
            s with { Clusters = s.Clusters.SetItem(Api, s.Clusters[Api] with { OutlierDetection = ejection }) });
        _ = await HoldAsync(web, "held");
        web.DefaultRequestHeaders.Add("grpc-timeout", "100m");
        for (var i = 0; i < 20; i++)
        {
            var waiting = await WaitAsync(web, "web", $"{i}");
            _time.Advance(TimeSpan.FromMilliseconds(200));
            Assert.Equal(HttpStatusCode.ServiceUnavailable, (await waiting).StatusCode);
            Assert.Equal("UO", Assert.Single((await waiting).Headers.GetValues("x-konsul-response-flags")));
        }

        Assert.Equal(20, _api.Metrics.Concurrency.Refused("web").Value);
        Assert.Equal(0, caller.Metrics.Upstreams.For(Api).Ejections.Value);
    }

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task Call_WhoseClientLeavesWhileItWaits_NeverReachesTheApp(Lane lane, ServiceProtocol protocol)
    {
        await StartApiAsync(lane, protocol);
        using var web = await CallerAsync("web");
        using var patience = new CancellationTokenSource();
        var held = await HoldAsync(web, "held");
        var left = await WaitAsync(web, "web", "left", patience.Token);

        await patience.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => left);
        await Eventually.HoldsAsync("the call has left the queue", () =>
        {
            _time.Advance(TimeSpan.FromMilliseconds(5));
            return Task.FromResult(Waiting("web") == 0);
        });
        _releases.Release(2);
        await Task.WhenAll(held, SendAsync(web, "/hold", "next"));

        Assert.Equal(["held", "next"], _arrivals);
        Assert.Equal(0, _api.Metrics.Concurrency.Refused("web").Value);
    }

    [Theory]
    [InlineData(Lane.Fast)]
    [InlineData(Lane.Pipeline)]
    public async Task StreamsAndWebSockets_HoldNoSlot(Lane lane)
    {
        await StartApiAsync(lane, ServiceProtocol.Http);
        using var web = await CallerAsync("web");
        using var stream = await web.GetAsync("/stream", HttpCompletionOption.ResponseHeadersRead);
        using var socket = new ClientWebSocket();
        await socket.ConnectAsync(new Uri($"ws://{web.BaseAddress!.Authority}/"), CancellationToken.None);

        using var response = await web.GetAsync("/");

        Assert.Equal(HttpStatusCode.OK, response.StatusCode);
    }

    [Fact]
    public async Task OwnCallsAndHealthChecks_PassAFullInstance()
    {
        await StartApiAsync(Lane.Fast, ServiceProtocol.Grpc);
        using var web = await CallerAsync("web");
        using var itself = await CallerAsync("api");
        _ = await HoldAsync(web, "held");

        using var own = await SendAsync(itself, "/", "own");
        using var health = await SendAsync(web, "/grpc.health.v1.Health/Check", "health");

        Assert.Equal(["held", "own", "health"], _arrivals);
    }

    [Fact]
    public async Task WaitingCalls_WhenTheLimitIsRemoved_ReachTheApp()
    {
        await StartApiAsync(Lane.Fast, ServiceProtocol.Http);
        using var web = await CallerAsync("web");
        _ = await HoldAsync(web, "held");
        _ = await WaitAsync(web, "web", "waiting");

        await _api.MustApplyAsync(s => s with { Inbound = s.Inbound! with { ConcurrencyLimit = 0 } });

        await Eventually.TrueAsync(() => _arrivals.Contains("waiting"), () => _arrivals.Count);
        Assert.Equal(0, _api.Metrics.Concurrency.Limit.Value);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var running in Enumerable.Reverse(_running))
        {
            await running.DisposeAsync();
        }

        _releases.Dispose();
        _certs.Dispose();
    }

    private HttpProtocols AppProtocols => _protocol == ServiceProtocol.Http ? HttpProtocols.Http1 : HttpProtocols.Http2;

    private static async ValueTask<Stream> ConnectFromAnotherAddressAsync(SocketsHttpConnectionContext context, CancellationToken cancel)
    {
        var client = new System.Net.Sockets.TcpClient(new IPEndPoint(IPAddress.Parse("127.0.0.2"), 0));
        await client.ConnectAsync(IPAddress.Loopback, context.DnsEndPoint.Port, cancel);
        return client.GetStream();
    }

    private double Waiting(string caller) => _api.Metrics.Concurrency.Waiting(caller).Value;

    private Task<HttpResponseMessage> SendAsync(HttpClient caller, string path, string name, CancellationToken cancel = default)
    {
        var type = _protocol == ServiceProtocol.Grpc ? "application/grpc" : "text/plain";
        var request = new HttpRequestMessage(HttpMethod.Post, path)
        {
            Content = new StringContent(name, new System.Net.Http.Headers.MediaTypeHeaderValue(type)),
            Version = _protocol == ServiceProtocol.Http ? HttpVersion.Version11 : HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
        };
        return caller.SendAsync(request, cancel);
    }

    /// <summary>Sends a call, and returns it when the app has it.</summary>
    private async Task<Task<HttpResponseMessage>> HoldAsync(HttpClient caller, string name)
    {
        var call = SendAsync(caller, "/hold", name);
        await Eventually.TrueAsync(() => _arrivals.Contains(name), () => _arrivals.Count);
        return call;
    }

    /// <summary>Sends a call, and returns it when it is in the queue.</summary>
    private async Task<Task<HttpResponseMessage>> WaitAsync(
        HttpClient caller, string service, string name, CancellationToken cancel = default)
    {
        var expected = Waiting(service) + 1;
        var call = SendAsync(caller, "/hold", name, cancel);
        await Eventually.TrueAsync(() => Waiting(service) == expected, () => $"{Waiting(service)} of {expected}");
        return call;
    }

    private async Task ServeAsync(HttpContext context)
    {
        using var body = new StreamReader(context.Request.Body);
        _arrivals.Enqueue(await body.ReadToEndAsync());
        using var socket = context.WebSockets.IsWebSocketRequest ? await context.WebSockets.AcceptWebSocketAsync() : null;
        if (context.Request.Path == "/stream")
        {
            await context.Response.WriteAsync("data: first\n\n");
        }

        if (socket is not null || context.Request.Path.Value is "/hold" or "/stream")
        {
            await _releases.WaitAsync(context.RequestAborted);
        }
    }

    private Task StartApiAsync(Lane lane, ServiceProtocol protocol) =>
        StartApiAsync(Sidecar.LongTimeouts with { FastestLane = lane }, protocol, inbound => inbound with { ConcurrencyLimit = 1 });

    private async Task StartApiAsync(ProxyEngineOptions options, ServiceProtocol protocol, Func<InboundListener, InboundListener> limit)
    {
        _protocol = protocol;
        var app = await FakeApp.StartAsync(ServeAsync, AppProtocols);
        _api = await Sidecar.ForAppAsync(_certs, "api", app.Port, protocol, options, _time);
        _running.AddRange(app, _api);
        await _api.MustApplyAsync(s => s with { Inbound = limit(s.Inbound!) });
    }

    private async Task<Sidecar> SidecarAsync(string service)
    {
        var sidecar = await Sidecar.StartAsync(_certs, service);
        _running.Add(sidecar);
        return sidecar;
    }

    private async Task<HttpClient> CallerAsync(string service)
    {
        var sidecar = await SidecarAsync(service);
        return Sidecar.Client(await sidecar.AddUpstreamAsync("api", _protocol, ("a", _api.InboundPort)));
    }
}
