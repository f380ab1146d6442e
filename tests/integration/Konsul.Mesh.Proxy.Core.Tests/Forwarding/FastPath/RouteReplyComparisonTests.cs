using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath.Harness;
using Konsul.Mesh.TestKit;
using static Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath.PolicyComparisonTests;

namespace Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath;

/// <summary>Redirects, fixed responses and CORS preflights are the same on both data paths, and have no response flag.</summary>
public sealed class RouteReplyComparisonTests
{
    private const string Text = "content-type: text/plain; charset=utf-8";

    public static MatrixTheoryData<int, bool> Clients => new([1, 2], [false, true]);

    [Theory]
    [MemberData(nameof(Clients))]
    public Task FixedResponse_IsSentAsTheRouteDescribesIt(int client, bool isIngress) => CompareAsync(client, isIngress, async run =>
    {
        await run.Pair.RouteAsync(
            Respond("/empty", 204, "ignored"),
            Respond("/unmodified", 304, "ignored"),
            new RouteRule { Response = new() { StatusCode = 404, Body = "gone", Headers = Edits(set: "x-edit").Set } });

        const string Gone = $"404 | content-length: 4 | {Text} | date | x-edit: set";
        Assert.Equal(Gone, await HeadAsync(run, "GET /", body: "gone"));
        Assert.Equal(Gone, await HeadAsync(run, "HEAD /"));
        Assert.Equal(
            "200 | content-length: 0 | content-type: application/grpc | date | grpc-message: gone | grpc-status: 12 | x-edit: set",
            await HeadAsync(run, GrpcComparisonTests.Call));
        Assert.Equal($"204 | {Text} | date", await HeadAsync(run, "GET /empty"));
        Assert.Equal($"304 | {Text} | date", await HeadAsync(run, "GET /unmodified"));
        await AssertRecordedAsync(run, replies: 5, fallbacks: 0);
    });

    [Theory]
    [MemberData(nameof(Clients))]
    public Task Redirect_HasOnlyItsLocationAndItsEdits(int client, bool isIngress) => CompareAsync(client, isIngress, async run =>
    {
        var toNew = new ServiceRouteRedirect { PathPrefix = "/new", ResponseHeaders = Edits(add: "x-edit") };
        await run.Pair.RouteAsync(
            new() { Match = new() { PathPrefix = "/old" }, Redirect = toNew },
            new() { Redirect = new() { Port = 7, Path = "/moved", StatusCode = 308 } });

        Assert.Equal("302 | content-length: 0 | date | location: /new/b?q | x-edit: added", await HeadAsync(run, "GET /old/a/../b?q"));
        Assert.Equal(
            $"308 | content-length: 0 | date | location: {(isIngress ? "https" : "http")}://x:7/moved?q=1",
            await HeadAsync(run, "GET /?q=1 | host: x:8"));
        await AssertRecordedAsync(run, replies: 2, fallbacks: 0);
    });

    [Theory]
    [InlineData("xn--bcher-kva.test")]
    [InlineData("xn--.test")]
    [InlineData("a_b..test")]
    [InlineData("[::1]")]
    public Task Redirect_ThatKeepsTheHost_RepeatsItAsItWasSent(string host) => CompareAsync(client: 1, isIngress: false, async run =>
    {
        await run.Pair.RouteAsync(new RouteRule { Redirect = new() { Scheme = "https" } });

        Assert.Equal($"302 | content-length: 0 | date | location: https://{host}/", await HeadAsync(run, $"GET / | host: {host}:8"));
    });

    [Theory]
    [MemberData(nameof(Clients))]
    public Task Preflight_GetsNoContent(int client, bool isIngress) => CompareAsync(client, isIngress, async run =>
    {
        var cors = new CorsPolicy { AllowOrigins = ["*"], AllowMethods = ["PUT"] };
        await run.Pair.RouteAsync(new RouteRule { Shares = [LanePair.All], Cors = cors });

        Assert.Equal(
            "204 | access-control-allow-methods: PUT | access-control-allow-origin: https://a.test | access-control-max-age: 5 | date | "
            + "vary: Origin",
            await HeadAsync(run, "OPTIONS / | origin: https://a.test | access-control-request-method: PUT"));
        await AssertRecordedAsync(run, replies: 1, fallbacks: 0);
    });

    [Fact]
    public Task Reply_ThatTheFastPathCannotSendAsItIs_FallsBack() => CompareAsync(client: 1, isIngress: false, async run =>
    {
        var large = LaneRun.Body(20_000);
        await run.Pair.RouteAsync(
            Respond("/large", 200, large),
            new RouteRule { Match = new() { PathExact = "/typed" }, Response = LanePair.ResponseOnTheGeneralPath(200) },
            new RouteRule { Redirect = new() { Host = "bücher.test" } });

        Assert.Equal($"200 | content-length: 20000 | {Text} | date", await HeadAsync(run, "GET /large", large));
        run.Reconnect();
        Assert.Equal($"200 | content-length: 0 | {Text} | date", await HeadAsync(run, "GET /typed"));
        run.Reconnect();
        Assert.Equal("302 | content-length: 0 | date | location: http://xn--bcher-kva.test/", await HeadAsync(run, "GET /"));
        await AssertRecordedAsync(run, replies: 3, fallbacks: 3);
    });

    private static Task CompareAsync(int client, bool isIngress, Func<LaneRun, Task> script) =>
        LaneComparison.RunAsync(new(client) { IsIngress = isIngress }, script);

    private static RouteRule Respond(string path, int status, string body) =>
        new() { Match = new() { PathExact = path }, Response = new() { StatusCode = status, Body = body } };

    /// <summary>Sends a request, and checks the body of its response.</summary>
    /// <returns>The status and the sorted headers, without the value of Date.</returns>
    private static async Task<string> HeadAsync(LaneRun run, string request, string body = "")
    {
        var client = await run.SendAsync(request);
        await client.CompleteAsync(body);
        var fields = client.Head!.ToString().Split(" | ")[1..^1].Where(field => !field.StartsWith(':'));
        return string.Join(" | ", fields.Prepend($"{client.Head.Status}"));
    }

    /// <summary>The replies count as local, they are logged without a flag, and so many left the fast path for their route.</summary>
    private static async Task AssertRecordedAsync(LaneRun run, int replies, int fallbacks)
    {
        const string Series = "konsul_proxy_fast_path_fallbacks_total{reason=\"route\"}";
        var web = run.Pair.Web;

        // The log also has the request that opened the link.
        await Eventually.TrueAsync(() => run.LogOf(web).Length == replies + 1, () => string.Join('\n', run.LogOf(web)));
        Assert.All(run.LogOf(web), line => Assert.EndsWith(" -", line, StringComparison.Ordinal));
        await Eventually.TrueAsync(() => web.RequestsIn(Lane.Reject) == replies, () => web.RequestsIn(Lane.Reject));
        Assert.Equal([$"{Series} {(run.Source == Lane.Fast ? fallbacks : 0)}"], web.MetricLines(Series));
    }
}
