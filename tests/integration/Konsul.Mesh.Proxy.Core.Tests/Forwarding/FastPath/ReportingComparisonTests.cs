using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath.Harness;
using Konsul.Mesh.TestKit;
using static Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath.Harness.LaneRun;

namespace Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath;

/// <summary>The body sizes and response flags that both data paths report.</summary>
public sealed class ReportingComparisonTests
{
    [Theory]
    [MemberData(nameof(LaneSetup.SameVersions), MemberType = typeof(LaneSetup))]
    public Task BodySizes_AreTheBytesRelayedWithoutFraming(int client, int app) => LaneComparison.RunAsync(new(client, app), async run =>
    {
        await run.ForwardAsync("POST / | te: trailers", Body(70_000), response: "200 OK", responseBody: Body(90_000));
        await run.ForwardAsync("POST / | content-length: #", "hello");
        var type = app == 2 ? "content-type: application/grpc" : "content-type: text/plain";
        await run.ForwardAsync(
            $"POST /a.B/C | {type} | te: trailers", "12345678",
            response: $"200 OK | {type}", responseBody: "123456", responseTrailers: "grpc-status: 0");
        await run.ForwardAsync("HEAD /", response: "200 OK | content-length: 20", responseBody: "");
        await run.ForwardAsync("GET /", response: "304 Not Modified | content-length: 20", responseBody: "");

        string[] expected = ["70000 90000 -", "5 2 -", "8 6 -", "0 0 -", "0 0 -"];
        await LogsAsync(run, run.Pair.Web, expected);
        await LogsAsync(run, run.Pair.Api, expected);
        await Eventually.TrueAsync(
            () => run.Pair.Api.MetricLines("konsul_mesh_request_body_size_bytes_sum").Sum(l => int.Parse(l.Split(' ')[^1])) == 70_013,
            () => "the histogram has other sizes than the log");
    });

    [Theory]
    [MemberData(nameof(LaneSetup.SameVersions), MemberType = typeof(LaneSetup))]
    public Task BodySizes_OfAbortedMessages_AreNotTheDeclaredLengths(int client, int app) =>
        LaneComparison.RunAsync(new(client, app) { ClientAborts = true }, async run =>
        {
            var download = await run.SendAsync("GET /");
            var server = await run.AcceptAsync(download);
            server.Begin("200 OK | content-length: 1000", "abc");
            await download.ReceiveAsync("abc");
            server.Abort();
            await download.FailureAsync();

            run.Reconnect();
            var upload = await run.BeginAsync("PUT / | content-length: 1000", "abcd");
            await (await run.AcceptAsync(upload)).ReceiveAsync("abcd");
            upload.Abort();

            await LogsAsync(run, run.Pair.Web, "0 3 ", "4 ");
            await LogsAsync(run, run.Pair.Api, "0 3 ", "4 ");
        });

    [Fact]
    public Task RequestSize_OfARetriedBody_IsCountedOnce() =>
        LaneComparison.RunAsync(new() { UsesRealTime = true, AllowsFallbacks = true }, async run =>
        {
            await run.Pair.RouteAsync(
                new RouteRule { Shares = [LanePair.All], Retry = new RetryPolicy { NumRetries = 1, OnStatusCodes = [503] } });
            foreach (var request in new[] { "PUT / | content-length: #", "PUT /" })
            {
                var client = await run.SendAsync(request, "hello");
                foreach (var (status, body) in new[] { ("503 Down", ""), ("200 OK", "ok") })
                {
                    var app = await run.AcceptAsync(client);
                    await app.CompleteAsync("hello");
                    app.Send($"{status} | content-length: #", body);
                }

                await client.CompleteAsync("ok");
            }

            await LogsAsync(run, run.Pair.Web, "5 2 -", "5 2 -");
        });

    [Fact]
    public Task Flag_OfTheDestination_IsReportedByTheSource_ButAnAppsIsNot() => LaneComparison.RunAsync(new(), async run =>
    {
        await run.Pair.DenyAsync(new IntentionHttpMatch { PathPrefix = "/admin" });
        Assert.Equal(403, await run.StatusAsync("HEAD /admin"));

        // As an app would that relays the reply to its own upstream call.
        run.AllowFallback(inSource: false);
        await run.ForwardAsync("GET /", response: "503 Down | x-konsul-response-flags: UH | content-length: #");

        await LogsAsync(run, run.Pair.Web, "0 0 INT", "0 2 -");
        await LogsAsync(run, run.Pair.Api, "0 0 INT", "0 2 -");
        await run.Pair.Web.EndedAsync(3);
        Assert.Single(run.Pair.Web.MetricLines("konsul_mesh_requests_total"), l => l.Contains("response_flags=\"INT\""));
    });

    [Fact]
    public Task Flag_ThatThisVersionDoesNotKnow_IsNone() => LaneComparison.RunAsync(new() { PlaysPeer = true }, async run =>
    {
        foreach (var flag in new[] { "RL", "NEW", "3", "UH,UF" })
        {
            await run.ForwardAsync("GET /", response: $"429 Slow | x-konsul-response-flags: {flag} | content-length: #");
        }

        await LogsAsync(run, run.Pair.Web, "0 2 RL", "0 2 -", "0 2 -", "0 2 -");
    });

    /// <summary>Waits until the script's requests are logged, each beginning with "RECEIVED SENT FLAG" as expected.</summary>
    private static Task LogsAsync(LaneRun run, Sidecar sidecar, params string[] expected) =>
        Eventually.HoldsAsync($"{sidecar.Service} logs {string.Join(", ", expected)}", () =>
        {
            var lines = run.LogOf(sidecar).Order(StringComparer.Ordinal).Skip(1).Select(l => l.Split(' '))
                .Select(f => $"{f[1]} {f[2]} {f[^1]}").ToList();
            var isExpected = lines.Count == expected.Length
                && lines.Zip(expected).All(p => p.First.StartsWith(p.Second, StringComparison.Ordinal));
            return Task.FromResult(isExpected ? null : string.Join(", ", lines));
        });
}
