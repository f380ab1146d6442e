using System.Collections.Concurrent;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Grpc.Net.Client;
using Konsul.Mesh.Model;
using Konsul.Mesh.Proxy.Control;
using Konsul.Mesh.Proxy.Core;
using Konsul.Mesh.Proxy.Sidecar.Reporting;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Telemetry.Metrics;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Wire.V1;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Proxy.Tests.Reporting;

public sealed class TrafficReporterTests : IDisposable
{
    private readonly CertFactory _certificates = new();
    private readonly ManualTimeProvider _time = new();

    public void Dispose() => _certificates.Dispose();

    [Fact]
    public async Task Run_WithAServerThatIsLost_ReportsTapsResendsToTheNextAndSendsALastInterval()
    {
        FakeTraffic[] services = [new(), new()];
        FakeServer[] servers = [await StartServerAsync(services[0]), await StartServerAsync(services[1])];
        servers[1].Resources = servers[0].Resources;
        await using var proxy = await StartProxyAsync(servers[0], "--server", servers[1].Address, "--token", "secret");
        await Eventually.TrueAsync(() => services.Any(s => s.Intervals.Any()), () => proxy.Log);
        var active = services[0].Intervals.Any() ? 0 : 1;
        var (first, next) = (services[active], services[1 - active]);
        await using var survivor = servers[1 - active];
        await proxy.ReadyAsync();

        using var client = new HttpClient();
        using var response = await client.GetAsync($"http://127.0.0.1:{proxy.Port("upstream:api")}/a?token=s3cret");
        await first.WaitAsync(() => first.Intervals.Any(i => i.Edges.Count > 0) && first.Reports.Any(r => r.Taps.Count > 0));

        var (hello, edge) = (first.Reports.First(), first.Intervals.SelectMany(i => i.Edges).Single());
        var tap = first.Reports.SelectMany(r => r.Taps).Single();
        Assert.EndsWith("-sidecar-proxy", hello.Node.ProxyId, StringComparison.Ordinal);
        Assert.Equal(hello.Node.Version, hello.Status.Version);
        Assert.True(hello.Status.CertificateExpiryMs > hello.Status.SentAtMs && hello.Status is { SentAtMs: > 0, Redis: null });
        Assert.Equal(("web", "api", Protocol.Http, 1UL, 1UL), (edge.Source, edge.Destination, edge.Protocol, edge.Requests, edge.Errors));
        Assert.Equal((9UL, "/a?token=****", 503U, edge.Flags.Keys.Single()), (tap.Tap, tap.Path, tap.Status, tap.Flag));
        Assert.Empty(next.Reports);

        await servers[active].DisposeAsync();

        await next.WaitAsync(() => next.Intervals.Any(i => i.Edges.Count > 0));
        Assert.Equal(0, await proxy.StopAsync());
        await next.WaitAsync(() => next.Intervals.Last().Last);
        Assert.Equal(Enumerable.Range(2, next.Intervals.Count()), next.Intervals.Select(i => (int)i.Sequence));
        Assert.Single(first.Intervals.Concat(next.Intervals).DistinctBy(i => i.Run));
        Assert.Equal(["secret", "secret"], first.Tokens.Concat(next.Tokens));
    }

    [Theory]
    [InlineData(1000, "RKRKR")]
    [InlineData(2000, "RRRRR")]
    public async Task Run_AskedForFourIntervalsPerReport_SendsOnlyTheKeepalivesThatReportsCannotCarry(uint keepaliveMs, string expected)
    {
        var ack = new KeepaliveAck { HasLeader = true, IntervalMs = keepaliveMs };
        var traffic = new FakeTraffic { Control = new() { IntervalMs = 400, IntervalsPerReport = 4, Keepalive = ack } };
        await using var server = await StartServerAsync(traffic);
        await using var proxy = await StartProxyAsync(server);

        // The first reports find the proxy's phase.
        IEnumerable<ProxyReport> Steady() => traffic.Reports.SkipWhile(report => report.Intervals is not [{ Sequence: 2 }]).Take(5);
        await traffic.WaitAsync(() => Steady().Count() == 5);

        Assert.Equal(expected, string.Concat(Steady().Select(report => report.Intervals.Count > 0 ? 'R' : 'K')));
        Assert.All(Steady(), report => Assert.NotNull(report.Keepalive));
        Assert.All(traffic.Intervals, interval => Assert.Equal(1600U, interval.NextDurationMs));
    }

    [Fact]
    public async Task Run_WithALogin_SendsItsLastIntervalBeforeItLogsOut()
    {
        using var folder = new TemporaryFolder();
        await File.WriteAllTextAsync(folder.File("jwt"), "jwt");
        var (traffic, isLastBeforeLogout) = (new FakeTraffic(), false);
        await using var server = await StartServerAsync(traffic);
        server.OnRequest = async (context, request) =>
        {
            isLastBeforeLogout |= request.Line == "POST /v1/acl/logout" && traffic.Intervals.Any(i => i.Last);
            if (request.Line == "POST /v1/acl/login")
            {
                await context.Response.WriteAsync("""{"SecretID":"secret"}""");
            }

            return context.Response.HasStarted;
        };
        await using var proxy = await RunningProxy.StartAsync(
            "--sidecar-for", "web", "--server", server.Address, "--login-method", "k8s", "--login-bearer-token-file", folder.File("jwt"));
        await traffic.WaitAsync(() => traffic.Intervals.Any());

        await proxy.StopAsync();

        Assert.True(isLastBeforeLogout);
    }

    [Fact]
    public async Task Run_ProxiesOfOneService_ShareAConfigVersionUnlessTheirConfigurationDiffers()
    {
        var traffic = new FakeTraffic();
        await using var server = await StartServerAsync(traffic);
        List<string> versions = [];
        foreach (var without in new[] { ResourceType.Unspecified, ResourceType.Unspecified, ResourceType.Route })
        {
            server.Resources = [.. Resources(server).Where(r => r.Type != without)];
            await using var proxy = await StartProxyAsync(server, "--report-traffic", "false");
            await proxy.ReadyAsync();
            await Eventually.HoldsAsync("the hash covers the snapshot", async () =>
                (await proxy.AdminJsonAsync("/config_dump"))["discovery"]!["types"]!.AsArray().Sum(t => (int)t!["accepted"]!)
                == server.Resources.Count);
            var page = await (await proxy.AdminAsync("/metrics")).Content.ReadAsStringAsync();
            versions.Add(page.Split('\n').Single(line => line.StartsWith("konsul_proxy_config_info{", StringComparison.Ordinal)));
        }

        Assert.EndsWith("service_name=\"web\",service_namespace=\"default\"} 1", versions[0], StringComparison.Ordinal);
        Assert.Equal(versions[0], versions[1]);
        Assert.NotEqual(versions[0], versions[2]);
        Assert.All(traffic.Reports, r => Assert.Equal(new ProxyReport { Node = r.Node, Keepalive = r.Keepalive }, r));
    }

    [Fact]
    public async Task Report_ToAServerWithoutTheService_IsRetriedRarelyOrOnANewDiscoveryStream()
    {
        using var registry = new MetricRegistry(_time);
        await using var engine = new ProxyEngine(
            new() { EventLoops = 0 }, new StaticIdentitySource(), NullLoggerFactory.Instance, new MeshMetrics(registry));
        using var channel = GrpcChannel.ForAddress("http://127.0.0.1:9");
        var old = new Unimplemented(_time);
        var target = new ReportTarget(channel.Intercept(old), new AclCredential(null), _time.GetUtcNow());
        await using var reporter = new TrafficReporter(
            new EngineReports(engine), new ProxyNode(), new StreamKeepalive(_time, SystemRandom.Instance), () => Volatile.Read(ref target),
            _time, NullLogger.Instance);

        await _time.AdvanceUntilAsync("a second attempt", TimeSpan.FromSeconds(30), () => old.Calls.Count == 2);
        Volatile.Write(ref target, target with { Since = _time.GetUtcNow() });
        reporter.OnTargetChanged();
        await _time.AdvanceUntilAsync("a third attempt", TimeSpan.FromMilliseconds(50), () => old.Calls.Count == 3);

        var calls = old.Calls.ToArray();
        Assert.True(calls[1] - calls[0] >= TimeSpan.FromMinutes(5) && calls[2] - calls[1] < TimeSpan.FromMinutes(5));
    }

    [Theory]
    [InlineData(0, 81)]
    [InlineData(IntervalBuffer.MaxBytes / 4, 198)]
    [InlineData(IntervalBuffer.MaxBytes, 200)]
    public void Buffer_DuringAnOutage_KeepsTheNewestIntervalsWithTheirAge(int bytes, int oldest)
    {
        var (buffer, edge) = (new IntervalBuffer(_time), new EdgeReport { Source = new string('x', bytes) });
        for (var i = 1; i <= 200; i++)
        {
            _time.Advance(TimeSpan.FromSeconds(5));
            buffer.Add(i > 190 ? new TrafficInterval { Edges = { edge } } : new TrafficInterval());
        }

        var interval = buffer.After(0)!;
        Assert.Equal((oldest, 5000U, (200 - oldest) * 5000), ((int)interval.Sequence, interval.DurationMs, (int)interval.AgeMs));
        buffer.Acknowledge(200);
        Assert.Null(buffer.After(0));
    }

    [Fact]
    public void Buffer_FullOfBreakdowns_DropsTheOldestOfThemAndNoInterval()
    {
        var (buffer, row) = (new IntervalBuffer(_time), new BreakdownRow { Key = new string('x', IntervalBuffer.MaxBytes / 3) });
        for (var i = 0; i < 4; i++)
        {
            buffer.Add(new TrafficInterval { IncludesBreakdowns = true, Edges = { new EdgeReport { Breakdown = { row } } } });
        }

        var kept = Enumerable.Range(0, 4).Select(i => buffer.After((ulong)i)!);
        Assert.Equal([(false, 0), (false, 0), (true, 1), (true, 1)], kept.Select(i => (i.IncludesBreakdowns, i.Edges[0].Breakdown.Count)));
    }

    [Fact]
    public void Buffer_ShortReportInterval_LosesNothingInAnOutageOfMinutes()
    {
        var buffer = new IntervalBuffer(_time);
        for (var i = 0; i < 3000; i++)
        {
            _time.Advance(TimeSpan.FromMilliseconds(100));
            buffer.Add(new TrafficInterval());
        }

        Assert.Equal(1UL, buffer.After(0)!.Sequence);
    }

    private static IReadOnlyList<DeltaResponse> Resources(FakeServer server) =>
        server.WebResources(FreePorts.Next(), FreePorts.Next(), FreePorts.Next());

    private static Task<RunningProxy> StartProxyAsync(FakeServer server, params string[] more) => RunningProxy.StartAsync(
        ["--service", "web", "--service-port", $"{FreePorts.Next()}", "--server", server.Address, "--drain-timeout", "2s", .. more]);

    private async Task<FakeServer> StartServerAsync(FakeTraffic traffic)
    {
        var server = await FakeServer.StartAsync(_certificates, traffic: traffic);
        server.Resources = Resources(server);
        return server;
    }

    private sealed class Unimplemented(TimeProvider time) : Interceptor
    {
        public ConcurrentQueue<DateTimeOffset> Calls { get; } = new();

        public override AsyncDuplexStreamingCall<TRequest, TResponse> AsyncDuplexStreamingCall<TRequest, TResponse>(
            ClientInterceptorContext<TRequest, TResponse> context, AsyncDuplexStreamingCallContinuation<TRequest, TResponse> continuation)
        {
            Calls.Enqueue(time.GetUtcNow());
            throw new RpcException(new Status(StatusCode.Unimplemented, "Service is unimplemented."));
        }
    }
}
