using System.Collections.Concurrent;
using System.Collections.Immutable;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Headers;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Routing;
using Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath.Harness;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using static Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath.GrpcComparisonTests;

namespace Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath;

/// <summary>Settings that must take effect in combination with others, on both data paths.</summary>
public sealed class SettingsComparisonTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public Task PseudoHeaders_MatchInRoutesIntentionsAndLimits(int client) => LaneComparison.RunAsync(new(client), async run =>
    {
        const string Matching = "DELETE /x/../a?b | host: site.test:1";
        foreach (var (name, value) in new[] { (":authority", "site.test:1"), (":method", "DELETE"), (":path", "/a?b") })
        {
            ImmutableArray<HeaderMatch> match = [new() { Name = name, Exact = value }, new() { Name = ":scheme", Exact = "http" }];
            await run.Pair.RouteAsync(
                new() { Match = new() { Header = match }, Response = new() { StatusCode = 418 } }, new() { Shares = [LanePair.All] });
            Assert.Equal((418, 200), (await run.StatusAsync(Matching), await run.StatusAsync("GET /")));

            await run.Pair.RouteAsync(new RouteRule { Shares = [LanePair.All] });
            await run.Pair.DenyAsync(new IntentionHttpMatch { Header = match });
            Assert.Equal((403, 200), (await run.StatusAsync(Matching), await run.StatusAsync("GET /")));

            await run.Pair.DenyAsync(new IntentionHttpMatch { PathExact = "/none" });
            await run.Pair.LimitAsync(
                new RateLimitRule { Name = "one", Limit = 1, Window = TimeSpan.FromDays(1), Key = [$"header:{name}"] });
            Assert.Equal((200, 429), (await run.StatusAsync(Matching), await run.StatusAsync(Matching)));
            Assert.Equal(200, await run.StatusAsync("GET /"));
            await run.Pair.LimitAsync();
        }
    });

    [Fact]
    public Task GrpcCall_WithAnIdempotencyKey_IsRetriedOnItsStatus() =>
        LaneComparison.RunAsync(new(2, 2) { UsesRealTime = true }, async run =>
    {
        await run.Pair.RouteAsync(new RouteRule { Shares = [LanePair.All], Retry = new() { NumRetries = 1, On = ["unavailable"] } });
        var client = await run.SendAsync($"{Call} | idempotency-key: 1", "ping");
        foreach (var status in new[] { 14, 0 })
        {
            var app = await run.AcceptAsync(client);
            await app.CompleteAsync("ping");
            app.Send($"{Reply} | grpc-status: {status}");
        }

        Assert.Equal("0", (await client.HeadAsync())["grpc-status"]);
    });

    [Fact]
    public Task GrpcStream_CanceledByItsClient_IsRecordedAsCanceled() =>
        LaneComparison.RunAsync(new(2, 2) { ClientAborts = true }, async run =>
    {
        var client = await run.BeginAsync(Call, "ping");
        (await run.AcceptAsync(client)).Begin(Reply, "pong");
        await client.ReceiveAsync("pong");

        client.Abort(errorCode: 8);

        foreach (var sidecar in new[] { run.Pair.Web, run.Pair.Api })
        {
            await Eventually.TrueAsync(() => Calls().Count > 0, () => "the call is not recorded");
            Assert.Contains("rpc_status_code=\"1\"", Assert.Single(Calls()), StringComparison.Ordinal);

            List<string> Calls() => sidecar.MetricLines("konsul_mesh_requests_total").FindAll(l => l.Contains("\"grpc\"") && l[^1] == '1');
        }
    });

    [Fact]
    public Task RouteResponseHeaders_ApplyToAnInjectedFault() => LaneComparison.RunAsync(new(), async run =>
    {
        var share = LanePair.All with { ResponseHeaders = PolicyComparisonTests.Edits(add: "x-edit") };
        await run.Pair.RouteAsync(new RouteRule { Shares = [share], Fault = new() { AbortPercent = 100, AbortStatus = 418 } });

        Assert.Equal("added", (await (await run.SendAsync("GET /")).HeadAsync())["x-edit"]);
    });

    [Fact]
    public Task Cluster_WhoseRoutesAllLeadElsewhere_IsReportedAsRedirected() => LaneComparison.RunAsync(new(), async run =>
    {
        await run.Pair.Web.AddUpstreamAsync("other", ServiceProtocol.Http);
        foreach (var (target, expected) in new[] { ("other.default.dc1", 1), (LanePair.Cluster, 0) })
        {
            await run.Pair.RouteAsync(new RouteRule { Shares = [new(target, RouteShare.Whole)] });
            var series = $"konsul_proxy_upstream_redirected{{cluster=\"{LanePair.Cluster}\"}}";
            Assert.Equal([$"{series} {expected}"], run.Pair.Web.MetricLines(series));
        }
    });

    /// <summary>The general path times this with the system clock, and the fast path with the sidecar's.</summary>
    [Theory]
    [InlineData(1, false)]
    [InlineData(2, false)]
    [InlineData(1, true)]
    [InlineData(2, true)]
    public Task RouteIdleTimeout_OfASilentApp_Gives504(int version, bool isIngress) =>
        LaneComparison.RunAsync(new(version) { IsIngress = isIngress, SourceAborts = true }, async run =>
    {
        var timeout = TimeSpan.FromSeconds(3);
        await run.Pair.RouteAsync(new RouteRule { Shares = [LanePair.All], IdleTimeout = timeout });
        var client = await run.SendAsync("GET /");
        var app = await run.AcceptAsync(client);

        run.WebTime.Advance(timeout);

        var response = await client.HeadAsync();
        Assert.Equal((504, "UT"), (response.Status, response["x-konsul-response-flags"]));
        await app.FailureAsync();
    });

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, false)]
    [InlineData(1, true)]
    [InlineData(2, true)]
    public Task HeaderVariables_AreExpanded(int version, bool isIngress) =>
        LaneComparison.RunAsync(new(version) { IsIngress = isIngress }, async run =>
    {
        await SetHeadersAsync(run, new()
        {
            ["x-client"] = "%DOWNSTREAM_REMOTE_ADDRESS_WITHOUT_PORT%",
            ["x-line"] = " %REQ(:method)% %REQ(:path)% %PROTOCOL% %REQUESTED_SERVER_NAME%",
            ["x-copy"] = "%REQ(x-a?x-b)%",
            ["x-twice"] = "%REQ(x-b)%%REQ(x-b)%",
        });

        var (client, app) = await run.ForwardAsync("GET /a?b | x-a: %PROTOCOL% | x-a: 2 | x-twice: forged");

        // The copies make this head too large for the destination's fast path.
        run.AllowFallback(inSource: false);
        await run.ForwardAsync($"POST / | x-b: {LaneRun.Body(6000)}", LaneRun.Body(100_000), responseBody: LaneRun.Body(100_000));

        foreach (var head in new[] { client.Head!, app.Head! })
        {
            Assert.Equal(("127.0.0.1", "%PROTOCOL%,2", null), (head["x-client"], head["x-copy"], head["x-twice"]));
            Assert.StartsWith("GET /a?b HTTP/", head["x-line"], StringComparison.Ordinal);
        }
    });

    [Theory]
    [InlineData("x-copy", "%REQ(connection)%")]
    [InlineData("host", "%REQ(x-tenant)%")]
    public Task HeaderVariable_ThatReadsAHopByHopHeaderOrSetsTheHost_FallsBack(string name, string value) =>
        LaneComparison.RunAsync(new(), async run =>
    {
        await SetHeadersAsync(run, new() { [name] = value });

        run.AllowFallback(inDestination: false);
        var (_, app) = await run.ForwardAsync("GET / | connection: keep-alive | x-tenant: keep-alive");

        Assert.Equal("keep-alive", app.Head![name]);
    });

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, false)]
    [InlineData(1, true)]
    [InlineData(2, true)]
    public Task Mirrors_GetTheirShares_AndOnlyCopiedRequestsFallBack(int version, bool isIngress) =>
        LaneComparison.RunAsync(new(version) { IsIngress = isIngress }, async run =>
    {
        const int Requests = 60;
        ConcurrentQueue<string> copies = [];
        await using var shadow = await FakeApp.StartAsync(async http =>
            copies.Enqueue($"{http.Request.Path} {await new StreamReader(http.Request.Body).ReadToEndAsync()}"));
        var cluster = await run.Pair.Web.AddUnmeshedUpstreamAsync("shadow", shadow.Port);
        double[] percents = [5, 20];
        await run.Pair.RouteAsync(
            new RouteRule { Shares = [LanePair.All], Mirrors = [.. percents.Select(percent => new RouteMirror(cluster, percent))] });
        var shares = Array.ConvertAll(percents, percent => (Percent: percent, Sequence: new WeylSequence(WeylSequence.Mirror)));

        List<string> expected = [];
        for (var i = 0; i < Requests; i++)
        {
            // Every seventh request falls back for a reason of its own, and must be drawn exactly once too.
            var isUnusual = i % 7 == 6;
            var count = shares.Count(share => share.Sequence.Takes(share.Percent));
            expected.AddRange(Enumerable.Repeat($"/{i} body", count));
            if (count > 0 || isUnusual)
            {
                run.AllowFallback(inDestination: false);
            }

            await run.ForwardAsync($"POST /{i} | content-length: #{(isUnusual ? " | x-forwarded-client-cert: a" : "")}", "body");
        }

        await Eventually.TrueAsync(() => copies.Count >= expected.Count, () => $"{copies.Count} copies have arrived");
        Assert.Equal(expected.Order(), copies.Order());
    });

    private static Task SetHeadersAsync(LaneRun run, Dictionary<string, string> headers)
    {
        var edits = new HeaderModifiers { Set = headers.ToImmutableSortedDictionary() };
        return run.Pair.RouteAsync(new RouteRule { Shares = [LanePair.All with { RequestHeaders = edits, ResponseHeaders = edits }] });
    }
}
