using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.AccessLogs;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Traffic;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace Konsul.Mesh.Proxy.Core.Tests.Traffic;

/// <summary>Traffic reports and taps of the web and api engines.</summary>
public sealed class TrafficReportTests : IAsyncDisposable
{
    private readonly CertFactory _certs = new();
    private readonly List<IAsyncDisposable> _running = [];
    private Sidecar _api = null!;
    private Sidecar _web = null!;
    private int _port;

    public static TheoryData<Lane> Lanes => [Lane.Fast, Lane.Pipeline];

    public async ValueTask DisposeAsync()
    {
        foreach (var running in Enumerable.Reverse(_running))
        {
            await running.DisposeAsync();
        }

        _certs.Dispose();
    }

    [Theory]
    [MemberData(nameof(Lanes))]
    public async Task Requests_OnEitherPath_AreReportedByBothEndsAsIntentionsSeeThem(Lane lane)
    {
        await StartHttpAsync(Sidecar.LongTimeouts with { FastestLane = lane });
        IntentionPermission[] permissions =
        [
            new() { Action = "deny", Http = new IntentionHttpMatch { PathPrefix = "/admin" } },
            new() { Action = "allow", Http = new IntentionHttpMatch { PathPrefix = "/" } },
        ];
        await _api.MustApplyAsync(s => s with
        {
            Intentions = Sidecar.Policy("api", IntentionAction.Deny, Sidecar.Deny("web", "api") with { Permissions = [.. permissions] }),
        });

        foreach (var line in new[] { "GET /a?token=s3cret", "GET /x/../%61", "POST /fail", "DELETE /admin" })
        {
            await RequestAsync(line);
        }

        var (inbound, outbound) = (await _api.EdgeAsync(s => s.Requests == 4), await _web.EdgeAsync(s => s.Requests == 4));
        Assert.Equal(new EdgeKey(IsInbound: true, "web", "api", "", "", ServiceProtocol.Http), inbound.Key);
        Assert.Equal(inbound.Key with { IsInbound = false }, outbound.Key);
        Assert.Equal(["DELETE /admin +0 -1", "GET /a +2 -0", "POST /fail +1 -0"], inbound.Stats.Calls.Describe());
        Assert.Empty(outbound.Stats.Calls);
        Assert.Equal("DELETE /admin 0/1, GET /a 0/2, POST /fail 1/1, 200 0/2, 403 0/1, 500 1/1", inbound.Stats.Breakdown());
        Assert.Empty(outbound.Stats.Breakdown());
        Assert.All([inbound.Stats, outbound.Stats], stats =>
        {
            Assert.Equal((1, 0, 1, 4), (stats.Errors, stats.ClientErrors, stats.Denied, stats.Latency.Sum()));
            Assert.Equal([(ResponseFlag.INT, 1L)], stats.Flags);
        });
        Assert.Empty(_web.MetricLines("konsul_proxy_authz_denied_total"));
    }

    [Theory]
    [MemberData(nameof(Lanes))]
    public async Task Requests_ThatTheSourceAnswers_AreOnTheEdgeToTheService(Lane lane)
    {
        const string Api = "api.default.dc1";
        await StartHttpAsync(Sidecar.LongTimeouts with { FastestLane = lane });
        var forward = new RouteRule { Shares = [new RouteShare(Api, RouteShare.Whole)] };
        RouteRule[] rules =
        [
            new() { Match = new() { PathExact = "/direct" }, Response = new() { StatusCode = 404 } },
            forward with { Match = new() { PathExact = "/fault" }, Fault = new() { AbortPercent = 100, AbortStatus = 429 } },
            forward,
        ];
        await _web.MustApplyAsync(s => s with
        {
            RouteTables = s.RouteTables.SetItem(Api, new RouteTable(Api, [.. rules])),
            Endpoints = s.Endpoints.SetItem(Api, []),
        });

        foreach (var line in new[] { "GET /direct", "GET /fault", "POST /orders/7" })
        {
            await RequestAsync(line);
        }

        var (key, stats) = await _web.EdgeAsync(s => s.Requests == 3);
        Assert.Equal(("api", 2, 1), (key.Destination, stats.ClientErrors, stats.Errors));
        Assert.Equal("GET /direct 0/1, GET /fault 0/1, POST /orders/{id} 1/1, 404 0/1, 429 0/1, 503 1/1, - 1/3", stats.Breakdown());
    }

    [Theory]
    [MemberData(nameof(Lanes))]
    public async Task Request_TimedOutAtTheSource_HasItsRouteAndInstanceThere(Lane lane)
    {
        await StartHttpAsync(Sidecar.LongTimeouts with { FastestLane = lane, RequestTimeout = TimeSpan.FromMilliseconds(100) });
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start();
        _port = await _web.AddUpstreamAsync("slow", ServiceProtocol.Http, ("a", ((IPEndPoint)silent.LocalEndpoint).Port));

        await RequestAsync("POST /orders?page=2");

        Assert.Matches("^POST /orders 1/1, 50[34] 1/1, .*a 1/1$", (await _web.EdgeAsync(s => s.Requests == 1)).Stats.Breakdown());
    }

    [Fact]
    public async Task Grpc_Statuses_AreErrorsOnlyIfTheServerIsAtFault()
    {
        var app = await FakeApp.StartAsync(
            context =>
            {
                context.Response.ContentType = "application/grpc";
                context.Response.Headers["grpc-status"] = context.Request.Path.Value![1..];
                return Task.CompletedTask;
            },
            HttpProtocols.Http2);
        _running.Add(app);
        await StartAsync(app.Port, ServiceProtocol.Grpc);
        using var client = Sidecar.Client(_port);
        (client.DefaultRequestVersion, client.DefaultVersionPolicy) = (HttpVersion.Version20, HttpVersionPolicy.RequestVersionExact);

        foreach (var status in new[] { 0, 5, 13 })
        {
            using var body = new ByteArrayContent(new byte[5]) { Headers = { ContentType = new("application/grpc") } };
            using var response = await client.PostAsync($"/{status}", body);
        }

        foreach (var sidecar in new[] { _api, _web })
        {
            var (key, stats) = await sidecar.EdgeAsync(s => s.Requests == 3);
            Assert.Equal((ServiceProtocol.Grpc, 1, 1), (key.Protocol, stats.Errors, stats.ClientErrors));
            Assert.Equal(
                key.IsInbound ? "POST /0 0/1, POST /13 1/1, POST /5 0/1, gRPC 0 0/1, gRPC 13 1/1, gRPC 5 0/1" : "", stats.Breakdown());
        }
    }

    [Theory]
    [MemberData(nameof(Lanes))]
    public async Task Request_ThatStaysOpen_IsReportedInEveryInterval(Lane lane)
    {
        await StartHttpAsync(Sidecar.LongTimeouts with { FastestLane = lane });
        using var client = Sidecar.Client(_port);

        using var response = await client.GetAsync("/events?since=1", HttpCompletionOption.ResponseHeadersRead);

        await _api.EdgeAsync(s => s.Open == 1);
        var stats = Assert.Single(_api.Engine.CollectTraffic().Edges).Value;
        Assert.Equal((0, 1), (stats.Requests, stats.Open));
        Assert.Equal([new CallCount("GET", "/events", IsPrefix: false, 0, 0, Open: 1)], stats.Calls);
    }

    [Fact]
    public async Task Tcp_OpenAcrossIntervals_IsReportedUntilAnIntentionClosesIt()
    {
        using var echo = TcpEcho.Start();
        await StartAsync(echo.Port, ServiceProtocol.Tcp);
        using var client = new TcpClient("127.0.0.1", _port);
        await TcpEcho.RoundTripAsync(client, "hello");

        foreach (var sidecar in new[] { _api, _web })
        {
            var (key, first) = await sidecar.EdgeAsync(s => s is { RequestBytes: 5, ResponseBytes: 5 });
            var idle = Assert.Single(sidecar.Engine.CollectTraffic().Edges).Value;
            Assert.Equal(("web", "api", ServiceProtocol.Tcp), (key.Source, key.Destination, key.Protocol));
            Assert.Equal((1, 1, 0, 1), (first.Connections, first.Open, idle.Connections, idle.Open));
        }

        await _api.MustApplyAsync(s => s with { Intentions = Sidecar.Policy("api", IntentionAction.Deny) });

        var (_, closed) = await _api.EdgeAsync(s => s.Denied == 1);
        Assert.Equal((1, 0, 0), (closed.Connections, closed.Open, closed.Errors));
        Assert.Empty(_api.Engine.CollectTraffic().Edges);
    }

    [Theory]
    [InlineData(Lane.Fast, "*1\r\n$4\r\nPING\r\n")]
    [InlineData(Lane.Pipeline, "*1\r\n$4\r\nPING\r\n")]
    [InlineData(Lane.Fast, "a message without a line feed")]
    public async Task Connection_ThatIsNotHttp_IsOneFailedRequest(Lane lane, string sent)
    {
        await StartHttpAsync(Sidecar.LongTimeouts with { FastestLane = lane });
        new TcpClient("127.0.0.1", _port).Dispose();
        using var client = new TcpClient("127.0.0.1", _port);
        var stream = client.GetStream();

        await stream.WriteAsync(System.Text.Encoding.ASCII.GetBytes(sent));
        client.Client.Shutdown(SocketShutdown.Send);

        var (key, stats) = await _web.EdgeAsync(s => s.Errors > 0);
        Assert.Equal(("web", "api", 1, 1), (key.Source, key.Destination, stats.Requests, stats.Errors));
        Assert.Equal([(ResponseFlag.DPE, 1L)], stats.Flags);
    }

    [Fact]
    public async Task Tcp_ToAServiceThatIsDeclaredHttp_IsAFailedRequestAtTheDestination()
    {
        await StartHttpAsync(Sidecar.LongTimeouts);
        await using var caller = await Sidecar.StartAsync(_certs, "web");
        using var client = new TcpClient("127.0.0.1", await caller.AddUpstreamAsync("api", ServiceProtocol.Tcp, ("a", _api.InboundPort)));

        await client.GetStream().WriteAsync("*1\r\n$4\r\nPING\r\n"u8.ToArray());
        await TcpEcho.ReadToEndAsync(client);

        var (_, stats) = await _api.EdgeAsync(s => s.Errors > 0);
        Assert.Equal([(ResponseFlag.DPE, 1L)], stats.Flags);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Tcp_WhoseClientGetsNoResponse_IsUnansweredOnce(bool staysOpen)
    {
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start();
        await StartAsync(((IPEndPoint)silent.LocalEndpoint).Port, ServiceProtocol.Tcp);
        using var client = new TcpClient("127.0.0.1", _port);
        await client.GetStream().WriteAsync("hello"u8.ToArray());
        using var accepted = await silent.AcceptTcpClientAsync();
        await accepted.GetStream().ReadExactlyAsync(new byte[5]);
        var whileOpen = staysOpen ? (await _web.EdgeAsync(s => s.Outcomes.Unanswered > 0)).Stats.Outcomes.Unanswered : 0;

        client.Client.Shutdown(SocketShutdown.Send);
        accepted.Client.Shutdown(SocketShutdown.Send);

        var (_, afterwards) = await _web.EdgeAsync(s => s.Open == 0);
        Assert.Equal((1, 0), (whileOpen + afterwards.Outcomes.Unanswered, afterwards.Errors));
    }

    [Fact]
    public async Task Tcp_AnsweredAfterAWholeIntervalOfALongReport_IsUnansweredAsInShortOnes()
    {
        using var slow = new TcpListener(IPAddress.Loopback, 0);
        slow.Start();
        await StartAsync(((IPEndPoint)slow.LocalEndpoint).Port, ServiceProtocol.Tcp);
        using var client = new TcpClient("127.0.0.1", _port);
        await client.GetStream().WriteAsync("hello"u8.ToArray());
        using var accepted = await slow.AcceptTcpClientAsync();
        await accepted.GetStream().ReadExactlyAsync(new byte[5]);
        await _web.EdgeAsync(s => s.RequestBytes == 5);

        _web.Engine.CountOverdueCalls();
        await accepted.GetStream().WriteAsync("late"u8.ToArray());
        await client.GetStream().ReadExactlyAsync(new byte[4]);

        Assert.Equal(1, Assert.Single(_web.Engine.CollectTraffic().Edges).Value.Outcomes.Unanswered);
    }

    [Fact]
    public async Task Tcp_Denied_BothEndsCountEachConnectionOnce()
    {
        const int Connections = 20;
        await StartAsync(FreePorts.Closed, ServiceProtocol.Tcp);
        await _api.MustApplyAsync(s => s with { Intentions = Sidecar.Policy("api", IntentionAction.Deny) });

        for (var i = 0; i < Connections; i++)
        {
            using var client = new TcpClient("127.0.0.1", _port);
            Task closed = client.GetStream().ReadAsync(new byte[1]).AsTask();
            await closed.WaitAsync(Eventually.DefaultTimeout).ConfigureAwait(
                ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        }

        var (_, sent) = await _web.EdgeAsync(s => s.Connections >= Connections);
        var (_, received) = await _api.EdgeAsync(s => s.Denied >= Connections);
        Assert.Equal((Connections, Connections, Connections), (sent.Connections, received.Connections, received.Denied));
    }

    [Fact]
    public async Task Tcp_ToAStoppedApp_IsAnErrorWithItsReason()
    {
        await StartAsync(FreePorts.Next(), ServiceProtocol.Tcp);
        using var client = new TcpClient("127.0.0.1", _port);

        // The caller dials its only instance again, so that sees several attempts.
        var (_, stats) = await _api.EdgeAsync(s => s.Connections > 0);

        Assert.Equal((stats.Connections, 0), (stats.Errors, stats.Open));
        Assert.Equal([(ResponseFlag.UF, stats.Connections)], stats.Flags);
        Assert.StartsWith("Cannot connect to the app at 127.0.0.1:", _api.Engine.AppError, StringComparison.Ordinal);
        Assert.Equal("- 1/1", (await _web.EdgeAsync(s => s.Errors == 1)).Stats.Breakdown());
    }

    [Fact]
    public async Task Http_ThatStartsAfterTheDetectionTimeout_IsNotReportedAsTcp()
    {
        await StartHttpAsync(Sidecar.LongTimeouts with { DetectionTimeout = TimeSpan.FromMilliseconds(1) }, ServiceProtocol.Auto);
        using var client = new TcpClient("127.0.0.1", _port);
        await Eventually.TrueAsync(() => _api.MetricLines("konsul_mesh_tcp_connections_opened_total").Count > 0, () => "no connection");

        await client.GetStream().WriteAsync("GET /late HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n"u8.ToArray());
        await TcpEcho.ReadToEndAsync(client);

        Assert.Equal(ServiceProtocol.Http, (await _web.EdgeAsync(s => s.Requests == 1)).Key.Protocol);
        Assert.Equal(ServiceProtocol.Http, (await _api.EdgeAsync(s => s.Requests == 1)).Key.Protocol);
    }

    [Fact]
    public async Task Request_AfterAFailover_IsLabeledWithTheSubsetAndDatacenterThatServedIt()
    {
        await StartHttpAsync(Sidecar.LongTimeouts);
        const string primary = "api.default.dc1", backup = "v2.api.default.dc2";
        await _web.MustApplyAsync(s => s with
        {
            Clusters = s.Clusters.SetItem(backup, s.Clusters[primary] with { Name = backup, Datacenter = "dc2" })
                .SetItem(primary, s.Clusters[primary] with { Failover = [backup] }),
            Endpoints = s.Endpoints.SetItem(backup, s.Endpoints[primary]).SetItem(primary, []),
        });

        await RequestAsync("GET /");

        var (key, _) = await _web.EdgeAsync(s => s.Requests == 1);
        Assert.Equal(("v2", "dc2"), (key.Subset, key.Datacenter));
        await Eventually.TrueAsync(
            () => _web.MetricLines("konsul_mesh_request_duration_seconds_bucket").Exists(line =>
                line.Contains("destination_subset=\"v2\",destination_datacenter=\"dc2\",le=\"0.00025\"", StringComparison.Ordinal)),
            () => string.Join('\n', _web.MetricLines("konsul_mesh_request")));
    }

    [Theory]
    [MemberData(nameof(Lanes))]
    public async Task Tap_MatchingRequest_IsRedactedAndTruncated(Lane lane)
    {
        await StartHttpAsync(Sidecar.LongTimeouts with { FastestLane = lane });
        _web.Engine.Taps.Use(
            [new(7) { Destination = "api", Method = "get", PathPrefix = "/fail", MinStatus = 500, IncludesHeaders = true }]);
        _api.Engine.Taps.Use([new(8) { Source = "other" }, new(9) { MinStatus = 501 }]);

        await RequestAsync("GET /other");
        await RequestAsync("POST /fail");
        await RequestAsync(
            $"GET /fail?access_token=s3cret&pad={new string('x', 2000)}",
            "Authorization: Digest s3cret\r\nCookie: a=s3cret\r\nReferer: http://x/?sig=s3cret\r\n"
            + "traceparent: 00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-00\r\n" + $"X-Long: {new string('y', 999)}\r\n");

        var record = await NextAsync(_web);
        Assert.Equal((7UL, "GET", 500, $"127.0.0.1:{_api.InboundPort}"), (record.Tap, record.Method, record.Status, record.Upstream));
        Assert.Equal("0af7651916cd43dd8448eb211c80319c", record.TraceId);
        Assert.StartsWith("/fail?access_token=****&pad=x", record.Path, StringComparison.Ordinal);
        Assert.Equal((TapManager.MaxPathLength, TapManager.MaxHeaderLength), (record.Path.Length, record.Headers["x-long"].Length));
        Assert.Equal(["****", "****", "http://x/?sig=****"], new[] { "authorization", "cookie", "referer" }.Select(h => record.Headers[h]));
        await Eventually.TrueAsync(() => _api.RequestsIn(Lane.Fast) + _api.RequestsIn(Lane.Pipeline) == 3, () => "api has not finished");
        Assert.Equal(0, _api.Engine.Taps.Records.Count + _web.Engine.Taps.Records.Count);
    }

    [Theory]
    [InlineData(2, 2)]
    [InlineData(1000, TapManager.QueueCapacity)]
    public async Task Tap_OverItsRateOrQueue_SkipsAndCountsRequests(int rate, int kept)
    {
        var time = new ManualTimeProvider(TimeProvider.System.GetUtcNow());
        await StartHttpAsync(Sidecar.LongTimeouts, time: time);
        _api.Engine.Taps.Use([new(1) { MaxPerSecond = rate }]);
        using var client = Sidecar.Client(_port);

        for (var i = 0; i < kept + 3; i++)
        {
            await client.GetStringAsync("/");
        }

        await _api.EndedAsync(kept + 3);
        Assert.Equal(kept, Enumerable.Range(0, kept + 3).Count(i => _api.Engine.Taps.Records.TryRead(out _)));
        time.Advance(TimeSpan.FromSeconds(1));
        await client.GetStringAsync("/");
        Assert.Equal(3, (await NextAsync(_api)).Skipped);
    }

    [Fact]
    public async Task ReportPaths_Off_KeepsPathsAndHeadersInTheProxy()
    {
        await StartHttpAsync(Sidecar.LongTimeouts with { ReportPaths = false });
        _api.Engine.Taps.Use([new(1) { PathPrefix = "/patients" }, new(2) { IncludesHeaders = true }]);

        await RequestAsync("GET /patients/alice");

        var record = await NextAsync(_api);
        Assert.Equal((2UL, "", 0), (record.Tap, record.Path, record.Headers.Count));
        var (_, stats) = await _api.EdgeAsync(s => s.Requests == 1);
        Assert.Equal(["GET /* +1 -0"], stats.Calls.Describe());
        Assert.Equal("GET /* 0/1, 200 0/1", stats.Breakdown());
    }

    private static Task<TapRecord> NextAsync(Sidecar sidecar) =>
        sidecar.Engine.Taps.Records.ReadAsync().AsTask().WaitAsync(Eventually.DefaultTimeout);

    private static async Task RespondAsync(HttpContext context)
    {
        context.Response.StatusCode = context.Request.Path == "/fail" ? 500 : 200;
        await context.Response.WriteAsync("ok");
        if (context.Request.Path == "/events")
        {
            await Task.Delay(Timeout.Infinite, context.RequestAborted).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private Task<string> RequestAsync(string line, string headers = "") =>
        RawClient.RequestAsync(_port, $"{line} HTTP/1.1\r\nHost: x\r\n{headers}Content-Length: 0\r\nConnection: close\r\n\r\n");

    private async Task StartHttpAsync(
        ProxyEngineOptions options, ServiceProtocol protocol = ServiceProtocol.Http, TimeProvider? time = null)
    {
        var app = await FakeApp.StartAsync(RespondAsync);
        _running.Add(app);
        await StartAsync(app.Port, protocol, options, time);
    }

    private async Task StartAsync(int appPort, ServiceProtocol protocol, ProxyEngineOptions? options = null, TimeProvider? time = null)
    {
        _running.Add(_api = await Sidecar.ForAppAsync(_certs, "api", appPort, protocol, options, time));
        _running.Add(_web = await Sidecar.StartAsync(_certs, "web", options));
        _port = await _web.AddUpstreamAsync("api", protocol, ("a", _api.InboundPort));
    }
}
