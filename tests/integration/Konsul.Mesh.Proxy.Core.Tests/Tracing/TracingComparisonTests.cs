using System.Text.RegularExpressions;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath;
using Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath.Harness;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;

namespace Konsul.Mesh.Proxy.Core.Tests.Tracing;

/// <summary>Both data paths forward the same trace headers and record the same spans, and tracing causes no fallback.</summary>
public sealed partial class TracingComparisonTests : IAsyncLifetime
{
    internal const string Trace = "0af7651916cd43dd8448eb211c80319c";
    internal const string Parent = "b7ad6b7169203331";
    internal const string Sampled = $"00-{Trace}-{Parent}-01";

    private OtlpReceiver _collector = null!;

    public async ValueTask InitializeAsync() => _collector = await OtlpReceiver.StartAsync();

    public ValueTask DisposeAsync() => _collector.DisposeAsync();

    [Theory]
    [MemberData(nameof(LaneSetup.SameVersions), MemberType = typeof(LaneSetup))]
    public Task SampledRequest_HasAClientAndAServerSpan(int version, int appVersion) =>
        LaneComparison.RunAsync(Setup(ratio: 0) with { Client = version, App = appVersion, Protocol = ProtocolOf(appVersion) }, async run =>
        {
            var (_, app) = await run.ForwardAsync(
                $"POST /a?q=secret | host: api:81 | traceparent: {Sampled} | tracestate: a=1 | baggage: b=2 | authorization: Bearer secret",
                "hello", response: "404 Not Found");

            var server = await SpanOfAsync(app);
            var client = await SpanAsync(server.ParentSpanId);
            Assert.Equal(("a=1", "b=2"), (app.Head!["tracestate"], app.Head["baggage"]));
            Assert.Equal(
                (Trace, "a=1", "POST", "server", false, "api", "web"),
                (server.TraceId, server.TraceState, server.Name, server.Kind, server.IsError, server["service.name"],
                    server["konsul.source"]));
            Assert.Equal(
                (Trace, Parent, "client", "404", "web", "api", "http://api:81/a", version == 2 ? "2" : "1.1"),
                (client.TraceId, client.ParentSpanId, client.Kind, client["error.type"], client["service.name"], client["peer.service"],
                    client["url.full"], client["network.protocol.version"]));
            Assert.All([client, server], span =>
            {
                Assert.Equal(
                    ("/a", "api", "81", "404", "5", "2"),
                    (span["url.path"], span["server.address"], span["server.port"], span["http.response.status_code"],
                        span["http.request.body.size"], span["http.response.body.size"]));
                Assert.DoesNotContain(span.Attributes.Values, value => value.Contains("secret"));
            });
        });

    [Fact]
    public Task Headers_OfEachFormat_NameTheNewParent() => LaneComparison.RunAsync(Setup(ratio: 1) with { MixesPaths = true }, async run =>
    {
        var (_, single) = await run.ForwardAsync($"GET / | b3: {Trace[16..]}-{Parent}");
        var (_, multi) = await run.ForwardAsync($"GET / | X-B3-TraceId: {Trace} | X-B3-SpanId: {Parent} | X-B3-Sampled: 1");
        var (_, none) = await run.ForwardAsync("GET /");
        var (_, invalid) = await run.ForwardAsync($"GET / | traceparent: {Sampled} | traceparent: {Sampled} | tracestate: a=1");

        var span = await SpanAsync(single.Head!["b3"]!.Split('-')[1]);
        Assert.Equal(($"{Trace[16..]}-{span.SpanId}-1-{span.ParentSpanId}", null), (single.Head["b3"], single.Head["traceparent"]));
        Assert.Equal(Trace[16..].PadLeft(32, '0'), span.TraceId);
        span = await SpanAsync(multi.Head!["x-b3-spanid"]!);
        Assert.Equal((Trace, span.ParentSpanId), (multi.Head["x-b3-traceid"], multi.Head["x-b3-parentspanid"]));
        Assert.Equal("", (await SpanAsync((await SpanOfAsync(none)).ParentSpanId)).ParentSpanId);
        Assert.NotEqual(Trace, (await SpanOfAsync(invalid)).TraceId);
        Assert.Null(invalid.Head!["tracestate"]);
    });

    /// <summary>The destination would sample every request that it had to decide on.</summary>
    [Fact]
    public async Task DecisionNotToSample_HoldsAtTheNextHop()
    {
        var started = 0;
        var setup = Setup(ratio: 0) with { Options = o => o with { Tracing = To(_collector) with { Ratio = started++ % 2 == 0 ? 1 : 0 } } };
        await LaneComparison.RunAsync(setup, async run =>
        {
            var (_, none) = await run.ForwardAsync("GET /");
            var (_, deferred) = await run.ForwardAsync($"GET / | b3: {Trace}-{Parent}");
            var (_, unsampled) = await run.ForwardAsync($"GET / | traceparent: 00-{Trace}-{Parent}-00 | tracestate: a=1");

            Assert.Matches("^00-[0-9a-f]{32}-[0-9a-f]{16}-00$", none.Head!["traceparent"]);
            Assert.Equal($"{Trace}-{Parent}-0", deferred.Head!["b3"]);
            Assert.Equal(($"00-{Trace}-{Parent}-00", "a=1"), (unsampled.Head!["traceparent"], unsampled.Head["tracestate"]));
        });

        // The engines have stopped, and so flushed.
        Assert.Empty(_collector.Spans);
    }

    [Fact]
    public Task Retry_AfterAFallback_ContinuesTheSameSpan() =>
        LaneComparison.RunAsync(Setup(ratio: 0) with { UsesRealTime = true, AllowsFallbacks = true }, async run =>
        {
            await run.Pair.RouteAsync(
                new RouteRule { Shares = [LanePair.All], Retry = new RetryPolicy { NumRetries = 1, OnStatusCodes = [503] } });
            var request = await run.SendAsync($"GET / | traceparent: {Sampled}");
            List<OtlpSpan> attempts = [];
            foreach (var status in new[] { "503 Down", "200 OK" })
            {
                var app = await run.AcceptAsync(request);
                app.Send($"{status} | content-length: 0");
                attempts.Add(await SpanOfAsync(app));
            }

            var client = await SpanAsync(attempts[0].ParentSpanId);
            Assert.Equal([(client.SpanId, true), (client.SpanId, false)], attempts.Select(a => (a.ParentSpanId, a.IsError)));
            Assert.Equal(("1", "200", false), (client["http.request.resend_count"], client["http.response.status_code"], client.IsError));
        });

    [Fact]
    public async Task GrpcCall_IsNamedByItsMethod_AndHasItsStatusAndFlag()
    {
        const string Call = $"content-type: application/grpc | te: trailers | traceparent: {Sampled}";
        await LaneComparison.RunAsync(Setup(ratio: 0) with { Client = 2, App = 2, Protocol = ServiceProtocol.Grpc }, async run =>
        {
            await run.Pair.DenyAsync(new IntentionHttpMatch { PathPrefix = "/shop.Admin/" });
            await run.ForwardAsync(
                $"POST /shop.Cart/Get | {Call}", "12345", response: "200 OK | content-type: application/grpc",
                responseTrailers: "grpc-status: 5");
            await run.StatusAsync($"POST /shop.Admin/Drop | {Call}");
        });

        Assert.Equal(
            [
                "client shop.Admin/Drop PERMISSION_DENIED INT True", "client shop.Cart/Get NOT_FOUND  True",
                "server shop.Admin/Drop PERMISSION_DENIED INT False", "server shop.Cart/Get NOT_FOUND  False",
            ],
            _collector.Spans.Select(s => $"{s.Kind} {s.Name} {s["rpc.status_code"]} {s["konsul.response_flags"]} {s.IsError}")
                .Distinct().Order(StringComparer.Ordinal));
    }

    /// <summary>The clock stands still, so only the burst of ten seconds is available.</summary>
    [Fact]
    public Task Ingress_FollowsClientsUpToItsLimit() => LaneComparison.RunAsync(Setup(ratio: 0), async run =>
    {
        var port = new IngressPort(0, ServiceProtocol.Http, null, [new IngressHost("x", LanePair.Cluster)]);
        await run.Pair.Web.MustApplyAsync(s => s with { Gateway = new() { Address = "127.0.0.1", Ingress = [port] } });
        run.Reconnect(run.Pair.Web.Port("ingress:0"));
        List<Exchange> apps = [];
        for (var i = 0; i < 11; i++)
        {
            apps.Add((await run.ForwardAsync($"GET / | traceparent: {Sampled}")).App);
        }

        var client = await SpanAsync((await SpanOfAsync(apps[9])).ParentSpanId);
        var server = await SpanAsync(client.ParentSpanId);
        Assert.Equal(("client", "server", Parent, "127.0.0.1"), (client.Kind, server.Kind, server.ParentSpanId, server["client.address"]));
        Assert.Equal($"00-{Trace}-{Parent}-00", apps[10].Head!["traceparent"]);
    });

    internal static TracingOptions To(OtlpReceiver collector) =>
        new(new Uri(collector.Endpoint, "/v1/traces")) { ExportInterval = TimeSpan.FromMilliseconds(20) };

    /// <summary>Hides the IDs that a proxy generated.</summary>
    internal static string MaskIds(string text) => Id().Replace(text, id => $"{Trace} {Parent}".Contains(id.Value) ? id.Value : "ID");

    private static ServiceProtocol ProtocolOf(int version) => version == 2 ? ServiceProtocol.Http2 : ServiceProtocol.Http;

    [GeneratedRegex(@"\b(?:[0-9a-f]{16}){1,2}\b")]
    private static partial Regex Id();

    private LaneSetup Setup(double ratio) =>
        new() { Mask = MaskIds, Options = o => o with { Tracing = To(_collector) with { Ratio = ratio, IngressLimit = 1 } } };

    /// <summary>The span that the app was given as its parent.</summary>
    private Task<OtlpSpan> SpanOfAsync(Exchange app) => SpanAsync(app.Head!["traceparent"]!.Split('-')[2]);

    private async Task<OtlpSpan> SpanAsync(string id)
    {
        await Eventually.TrueAsync(() => _collector.Spans.Any(s => s.SpanId == id), () => $"span {id} was not exported");
        return Assert.Single(_collector.Spans, s => s.SpanId == id);
    }
}
