using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Tests.Http.Http1;
using Konsul.Mesh.TestKit;
using static Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath.LanePair;

namespace Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath;

/// <summary>Which lane a request takes, and that rules hold in each, once.</summary>
public sealed class FastPathTests
{
    private const string Failing = "HTTP/1.1 500 Oh\r\nContent-Length: 0\r\n\r\n";
    private const string Unusual = "HTTP/1.0 500 Oh\r\nContent-Length: 0\r\n\r\n";
    private readonly CertFactory _certs = new();

    [Theory]
    [InlineData(Lane.Fast)]
    [InlineData(Lane.Pipeline)]
    public async Task Http10Response_ThatBreaks_EndsWithAReset(Lane lane)
    {
        var breaks = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var pair = await LanePair.StartAsync(_certs, Options(lane), async (_, sidecar) =>
        {
            await sidecar.WriteAsync("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nfirst\r\n");
            await breaks.Task;
            throw new EndOfStreamException();
        });
        using var client = await pair.ConnectAsync();
        await client.WriteAsync("GET / HTTP/1.0\r\nHost: x\r\n\r\n");
        var head = new Message(await client.UntilAsync("\r\n\r\nfirst"), "");

        breaks.SetResult();

        await Assert.ThrowsAsync<IOException>(() => client.ReadBodyAsync(head, _ => { }));
    }

    [Theory]
    [InlineData(Get, Ok, Lane.Fast)]
    [InlineData("DELETE /a?b HTTP/1.1\r\nHost: x:1\r\nsec-fetch-mode: cors\r\n\r\n", "HTTP/1.1 204 No Content\r\n\r\n", Lane.Fast)]
    [InlineData("POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 3\r\n\r\nabc", Ok, Lane.Fast)]
    [InlineData("PUT / HTTP/1.1\r\nHost: x\r\nContent-Length: 0\r\nConnection: close\r\n\r\n", Ok, Lane.Fast)]
    [InlineData(Get, "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\nConnection: close\r\n\r\n1\r\na\r\n0\r\n\r\n", Lane.Fast)]
    [InlineData("GET /a/../b HTTP/1.1\r\nHost: x\r\n\r\n", Ok, Lane.Fast)]
    [InlineData("POST / HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n", Ok, Lane.Fast)]
    [InlineData("GET / HTTP/1.1\r\nHost: x\r\nX-Name: Zo\u00c3\u00ab\r\n\r\n", Ok, Lane.Fast)]
    [InlineData("GET / HTTP/1.1\r\nHost: x\r\nKeep-Alive: 5\r\nProxy-Connection: close\r\n\r\n", Ok, Lane.Fast)]
    [InlineData("GET / HTTP/1.0\r\nHost: x\r\n\r\n", Ok, Lane.Fast)]
    [InlineData(Get, Failing, Lane.Fast)]
    [InlineData(Get, Unusual, Lane.Fast)]
    [InlineData("PROPFIND / HTTP/1.1\r\nHost: x\r\n\r\n", Ok, Lane.Pipeline)]
    public async Task FirstRequestOfAConnection_TakesTheFastestLaneThatCanCarryIt(string request, string answer, Lane lane)
    {
        await using var pair = await SayingAsync(Options(Lane.Fast), answer);
        using var client = await pair.ConnectAsync();
        var before = pair.Api.RequestsIn(lane);

        await client.RequestAsync(request);

        await pair.EndedAsync(2);
        Assert.Equal(before + 1, pair.Api.RequestsIn(lane));
        Assert.Equal(request.StartsWith("PROPFIND", StringComparison.Ordinal) ? 1 : 2, pair.Web.RequestsIn(Lane.Fast));
    }

    [Fact]
    public async Task DenialsRetriesAndFailures_StayOnTheFastPath()
    {
        var attempts = 0;
        await using var pair = await StartAsync(_certs, Options(Lane.Fast), (request, sidecar) => sidecar.WriteAsync(request["a"] switch
        {
            "/retried" when Interlocked.Increment(ref attempts) == 1 => Failing,
            "/broken" => "not HTTP\r\n\r\n",
            _ => Ok,
        }));
        await pair.RouteAsync(
            new() { Match = new() { PathExact = "/fault" }, Shares = [All], Fault = new() { AbortPercent = 100, AbortStatus = 418 } },
            new RouteRule { Shares = [All], Retry = new RetryPolicy { NumRetries = 1, OnStatusCodes = [500] } });
        await pair.DenyAsync(new IntentionHttpMatch { PathPrefix = "/admin" });

        Assert.Equal((403, 418), (await PutAsync("/admin"), await PutAsync("/fault")));
        Assert.Equal((200, 502), (await PutAsync("/retried"), await PutAsync("/broken")));
        await pair.LimitAsync(Limit(1));
        Assert.Equal((200, 429), (await PutAsync("/"), await PutAsync("/")));

        // A request that overtakes the end of the previous one on another thread counts as pipelined.
        var fallbacks = new[] { pair.Web, pair.Api }.SelectMany(s => s.MetricLines("konsul_proxy_fast_path_fallbacks_total"));
        Assert.All(fallbacks.Where(l => !l.Contains("pipelined")), line => Assert.EndsWith(" 0", line, StringComparison.Ordinal));

        async Task<int> PutAsync(string path)
        {
            using var client = await pair.ConnectAsync();
            return (await client.RequestAsync($"PUT {path} HTTP/1.1\r\nHost: x\r\nA: {path}\r\nContent-Length: 2\r\n\r\nhi"))!.Status;
        }
    }

    [Fact]
    public async Task ResponseDiscardedForARetry_WhoseBodyLooksLikeAResponse_NeverReachesTheClient()
    {
        var attempts = 0;
        await using var pair = await StartAsync(_certs, Options(Lane.Fast), (_, sidecar) => sidecar.WriteAsync(
            Interlocked.Increment(ref attempts) % 2 == 0 ? Ok : $"HTTP/1.1 500 Oh\r\nContent-Length: {Failing.Length}\r\n\r\n{Failing}"));
        await pair.RouteAsync(new RouteRule { Shares = [All], Retry = new RetryPolicy { NumRetries = 1, OnStatusCodes = [500] } });
        using var client = await pair.ConnectAsync();

        Assert.Equal((200, 200), ((await client.RequestAsync(Get))!.Status, (await client.RequestAsync(Get))!.Status));
        Assert.Equal(4, attempts);
    }

    [Fact]
    public async Task Fallback_IsCountedOnceByItsReason()
    {
        await using var pair = await StartAsync(_certs, Options(Lane.Fast), (request, sidecar) => sidecar.WriteAsync(request["a"] switch
        {
            "response" => Ok.Replace("Date: x", "Date: a\tb"),
            "retry" => "HTTP/1.1 409 Conflict\r\nContent-Length: 0\r\n\r\n",
            _ => Ok,
        }));
        await pair.RouteAsync(
            new RouteRule { Match = new() { PathExact = "/route" }, Response = ResponseOnTheGeneralPath(418) },
            new RouteRule { Shares = [All], Retry = new RetryPolicy { NumRetries = 1, OnStatusCodes = [409] } });
        (string Reason, string Start)[] cases =
        [
            ("request_headers", "GET / HTTP/1.1\r\nX-Odd: a\tb"), ("request_line", "PURGE / HTTP/1.1"), ("route", "GET /route HTTP/1.1"),
        ];

        foreach (var (reason, start) in cases.Prepend(("response", "GET / HTTP/1.1")).Prepend(("retry", "GET / HTTP/1.1")))
        {
            using var client = await pair.ConnectAsync();
            await client.RequestAsync($"{start}\r\nHost: x\r\nA: {reason}\r\n\r\n");
        }

        Assert.Equal(
            cases.Select(c => $"konsul_proxy_fast_path_fallbacks_total{{reason=\"{c.Reason}\"}} 1"),
            pair.Web.MetricLines("konsul_proxy_fast_path_fallbacks_total").Where(l => !l.EndsWith(" 0", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData(414, 600, 0)]
    [InlineData(431, 1, 40)]
    public async Task PlainRequest_BeyondASmallBound_IsNotLetThrough(int status, int path, int fields)
    {
        await using var pair = await SayingAsync(Options(Lane.Fast) with { MaxRequestLineBytes = 512, MaxRequestHeaderCount = 5 }, Ok);
        using var client = await pair.ConnectAsync();
        await client.RequestAsync(Get);

        var answer = await client.RequestAsync($"GET /{new string('a', path)} HTTP/1.1\r\nHost: x\r\n{string.Concat(Enumerable.Range(0, fields).Select(i => $"a{i}: b\r\n"))}\r\n");

        Assert.Equal(status, answer!.Status);
    }

    [Theory]
    [InlineData(200, 1, 1)]
    [InlineData(414, 3000, 1)]
    [InlineData(431, 1, 15_000)]
    public async Task PlainRequest_UnderSmallSizeLimits_IsJudgedByThem(int status, int path, int cookie)
    {
        await using var pair = await SayingAsync(Options(Lane.Fast) with { MaxRequestHeadBytes = 2048 }, Ok);
        using var client = await pair.ConnectAsync();

        var answer = await client.RequestAsync(
            $"GET /{new string('a', path)} HTTP/1.1\r\nHost: x\r\nCookie: {new string('c', cookie)}\r\n\r\n");

        Assert.Equal(status, answer!.Status);
    }

    [Fact]
    public async Task RequestOfSeveralBlocks_ThatComesInPieces_TakesTheFastLane()
    {
        var body = string.Join(',', Enumerable.Range(0, 4000));
        await using var pair = await StartAsync(
            _certs, Options(Lane.Fast), (request, sidecar) => sidecar.WriteAsync(request.Body == body ? Ok : Failing), new ManualTimeProvider(TimeProvider.System.GetUtcNow()));
        using var client = await pair.ConnectAsync();

        await client.WriteAsync($"POST / HTTP/1.1\r\nHost: x\r\nContent-Length: {body.Length}\r\n\r\n");
        var answer = await client.RequestAsync(body);

        await pair.EndedAsync(2);
        Assert.Equal((200, 2), (answer!.Status, pair.Web.RequestsIn(Lane.Fast)));
    }

    [Theory]
    [MemberData(nameof(Lanes), MemberType = typeof(LanePair))]
    public async Task RequestWithRouteIntentionAndLimit_StaysInItsLaneAndIsLoggedAlike(Lane lane)
    {
        using var folder = new TemporaryFolder();
        await using var pair = await SayingAsync(Options(lane), Ok);
        await pair.RouteAsync(new RouteRule { Shares = [All with { RequestTimeout = TimeSpan.FromHours(1) }] });
        await pair.DenyAsync(new IntentionHttpMatch { PathPrefix = "/admin" });
        await pair.LimitAsync(Limit(5));
        var logs = new AccessLogsConfig
        {
            Enabled = true,
            Type = "file",
            Path = folder.File("log"),
            TextFormat = "%REQ(:METHOD)% %REQ(:SCHEME)% %REQ(:AUTHORITY)% %REQ(:PATH)% %PROTOCOL% %REQ(a)% %RESPONSE_CODE% %RESP(date)% %BYTES_SENT% %UPSTREAM_CLUSTER% %UPSTREAM_HOST%",
        };
        await pair.Web.MustApplyAsync(s => s with { Inbound = s.Inbound! with { AccessLogs = logs } });
        using var client = await pair.ConnectAsync();
        var before = pair.Web.RequestsIn(lane);

        await client.RequestAsync("GET /a?b HTTP/1.1\r\nHost: x\r\nA: 1\r\na: 2\r\n\r\n");

        await pair.EndedAsync(2);
        Assert.Equal(before + 1, pair.Web.RequestsIn(lane));
        Assert.Equal(lane == Lane.Fast ? 2 : 0, pair.Api.RequestsIn(Lane.Fast));
        await Eventually.HoldsAsync("the line is written", async () => (await File.ReadAllTextAsync(logs.Path)).EndsWith('\n'));
        Assert.Equal($"GET http x /a?b HTTP/1.1 1,2 200 x 2 {LanePair.Cluster} 127.0.0.1:{pair.Api.InboundPort}\n", await File.ReadAllTextAsync(logs.Path));
    }

    [Fact]
    public async Task Request_WithAnUnusualResponse_CountsOnceAgainstItsLimit()
    {
        await using var pair = await SayingAsync(Options(Lane.Fast), Unusual);
        await pair.LimitAsync(Limit(2));

        Assert.Equal([500, 500, 429], (await RequestAsync(pair, 3)).Select(a => a.Status));
    }

    [Fact]
    public async Task Split_BetweenAPlainShareAndOneWithSteps_KeepsItsWeights()
    {
        await using var pair = await SayingAsync(Options(Lane.Fast), Ok);
        var half = All with { Parts = RouteShare.Whole / 2 };
        await pair.RouteAsync(new RouteRule { Shares = [half, half with { ResponseHeaders = new HeaderModifiers { Remove = ["date"] } }] });

        Assert.InRange((await RequestAsync(pair, 100)).Count(a => a["date"] == "x"), 48, 52);
    }

    [Fact]
    public async Task RoundRobin_InstanceWithoutALinkYet_DoesNotLoseItsTurns()
    {
        await using var pair = await SayingAsync(Options(Lane.Fast), Ok);
        using var app = RawApp.Responding("HTTP/1.1 202 Accepted\r\nContent-Length: 0\r\n\r\n");
        await using var other = await Sidecar.ForAppAsync(_certs, "api", app.Port, ServiceProtocol.Http, Options(Lane.Fast));
        await pair.ChangeClusterAsync(c => c with { Balancing = new Balancing { Algorithm = BalancingAlgorithm.RoundRobin } });
        await pair.Web.SetEndpointsAsync("api", ("a", pair.Api.InboundPort), ("b", other.InboundPort));

        Assert.InRange((await RequestAsync(pair, 20)).Count(a => a.Status == 202), 9, 11);
    }

    private static RateLimitRule Limit(int requests) => new() { Name = "all", Limit = requests, Window = TimeSpan.FromDays(1), Mode = "local" };

    private static async Task<List<Message>> RequestAsync(LanePair pair, int times)
    {
        using var client = await pair.ConnectAsync();
        List<Message> answers = [];
        while (answers.Count < times)
        {
            answers.Add((await client.RequestAsync(Get))!);
        }

        return answers;
    }

    private Task<LanePair> SayingAsync(ProxyEngineOptions options, string answer) => StartAsync(_certs, options, (_, sidecar) => sidecar.WriteAsync(answer));
}
