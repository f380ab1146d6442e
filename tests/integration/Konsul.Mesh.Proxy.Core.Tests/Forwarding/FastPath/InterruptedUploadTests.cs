using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath.Harness;
using Konsul.Mesh.Proxy.Core.Tests.Forwarding.Kestrel;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Transport.Buffers;
using static Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath.GrpcComparisonTests;
using static Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath.Harness.Http1TestConnection;
using static Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath.Harness.LaneRun;

namespace Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath;

/// <summary>
/// Failures, retries and responses in the middle of an upload. The tests run alone, because they count the blocks of the
/// process-wide pool.
/// </summary>
[Collection(nameof(Floods))]
public sealed class InterruptedUploadTests
{
    private const int Buffered = 20_000;
    private const int Beyond = 25_000;
    private const string Unavailable = "503 Service Unavailable | content-length: #";

    private static readonly string Upload = Body(30_000);
    private static readonly string[] Framings = ["", $" | content-length: {Upload.Length}"];

    public static TheoryData<int, int> Versions => LaneSetup.Versions;

    public static TheoryData<int, int> SameVersions => LaneSetup.SameVersions;

    [Theory]
    [MemberData(nameof(Versions))]
    public Task AppFails_DuringAnUpload_OnlyABufferedPutIsRetried(int client, int app) =>
        RetryAsync(new(client, app) { MixesPaths = client != app }, attempt => attempt.Abort(), status: 502, retriesPost: false);

    [Theory]
    [MemberData(nameof(SameVersions))]
    public Task RetriableStatus_DuringAnUpload_OnlyABufferedPutIsRetried(int client, int app) =>
        RetryAsync(new(client, app), attempt => attempt.Send(Unavailable, "busy"), status: 503, retriesPost: false);

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public Task PeerReportsUnprocessed_DuringAnUpload_AnyBufferedRequestIsRetried(int client) => RetryAsync(
        new(client) { PlaysPeer = true }, peer => peer.Send($"{Unavailable} | x-konsul-response-flags: UF", "down"), 503,
        retriesPost: true);

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public Task AppRefusesTheStream_DuringAnUpload_AnyBufferedRequestIsRetried(int client) =>
        RetryAsync(new(client, App: 2), attempt => attempt.Abort(errorCode: 7), status: 503, retriesPost: true);

    [Theory]
    [MemberData(nameof(SameVersions))]
    public Task Retry_KeepsTrailersAndAppliesEditsOnce(int version, int appVersion) => CompareAsync(new(version, appVersion), async run =>
    {
        var edits = PolicyComparisonTests.Edits(add: "x-edit");
        await run.Pair.RouteAsync(new RouteRule
        {
            Match = new() { PathPrefix = "/a/" },
            PrefixRewrite = "/a/b/",
            Shares = [LanePair.All with { RequestHeaders = edits, ResponseHeaders = edits }],
            Retry = new RetryPolicy { NumRetries = 2, OnStatusCodes = [503] },
        });
        var client = await run.SendAsync("PUT /a/%63%2541 | trailer: x-sum", Body(10_000), "x-sum: 1");
        foreach (var response in new[] { Unavailable, Unavailable, Ok })
        {
            var app = await run.AcceptAsync(client);
            await app.CompleteAsync(Body(10_000));
            Assert.Equal(("x-sum: 1", "added"), (app.Trailers, app.Head!["x-edit"]));
            Assert.StartsWith("PUT /a/b/c%2541 ", app.Head.Head, StringComparison.Ordinal);
            app.Send(response, "ok");
        }

        Assert.Equal((200, "added"), ((await client.HeadAsync()).Status, client.Head!["x-edit"]));
    });

    [Fact]
    public Task GrpcCall_ThatIsUnavailable_IsRetriedWithItsMessages() => CompareAsync(new(Client: 2, App: 2), async run =>
    {
        await run.Pair.RouteAsync(
            new RouteRule { Shares = [LanePair.All], Retry = new RetryPolicy { NumRetries = 1, On = ["unavailable"] } });
        foreach (var isUnary in new[] { true, false })
        {
            var client = await (isUnary ? run.SendAsync(Call, "ping") : run.BeginAsync(Call, "ping"));
            var first = await run.AcceptAsync(client);
            await (isUnary ? first.CompleteAsync("ping") : first.ReceiveAsync("ping"));
            first.Send($"{Reply} | grpc-status: 14");

            var second = await run.AcceptAsync(client);
            if (!isUnary)
            {
                client.End();
            }

            await second.CompleteAsync("ping");
            second.Send(Reply, "pong", Success);
            await client.CompleteAsync("pong");
        }
    });

    [Theory]
    [MemberData(nameof(Versions))]
    public Task EarlySuccess_TheUploadContinues(int version, int appVersion) => CompareAsync(new(version, appVersion), async run =>
    {
        foreach (var (framing, sent) in Framings.SelectMany(f => new[] { (f, 1000), (f, Beyond) }))
        {
            var (client, app) = await BeginAsync(run, $"POST /{framing} | trailer: x-sum", sent);
            app.Begin("200 OK", "one");
            await client.ReceiveAsync("one");
            client.End(Upload[sent..], framing.Length == 0 ? "x-sum: 1" : "");
            await app.CompleteAsync(Upload);
            app.End("two");
            await client.CompleteAsync("onetwo");

            (client, app) = await BeginAsync(run, $"POST /{framing}", sent);
            app.Send("202 Accepted | content-length: #", "ok");
            await client.CompleteAsync("ok");
            client.End(Upload[sent..]);
            await (version == 1 && appVersion == 1 ? app.CompleteAsync(Upload) : app.EndAsync());
            await run.ForwardAsync("GET /next");
        }
    });

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public Task UnusualResponse_DuringAndAfterAnUpload(int version) => CompareAsync(new(version), async run =>
    {
        const string Rest = "Content-Length: 2\r\n\r\nok";
        (string Bytes, int Status)[] responses =
        [
            ($"HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 102 Processing\r\n\r\nHTTP/1.1 400 Bad\r\n{Rest}", 400),
            ($"HTTP/1.1 400 Bad\r\nX-Long: {new string('a', 20_000)}\r\n{Rest}", 400),
            ($"HTTP/1.1 400 Bad\r\nX-Long: {new string('a', 70_000)}\r\n{Rest}", 502),
            ($"HTTP/1.1 400 Bad\r\nX-Odd:\t\u00e4 \r\n{Rest}", 400),
            ($"HTTP/1.1 400 Bad\r\nTransfer-Encoding: chunked\r\n{Rest}", 502),
            ($"HTTP/1.1 503 Forged\r\nx-konsul-response-flags: UF\r\n{Rest}", 503),
            ("HTTP/1.0 400 Bad\r\n\r\nuntil the end", 400),
            ("HTTP/1.1 101 Switching Protocols\r\nUpgrade: a\r\n\r\n", 502),
        ];
        foreach (var ((bytes, status), framing, sent) in
            from r in responses from f in Framings from s in new[] { f.Length == 0 ? 1000 : Beyond, Upload.Length } select (r, f, s))
        {
            var (client, app) = await BeginAsync(run, $"POST /{framing}", sent);
            ((Http1Exchange)app).SendRaw(bytes);
            if (bytes.StartsWith("HTTP/1.0", StringComparison.Ordinal))
            {
                app.Disconnect();
            }

            Assert.True(await client.EndAsync());
            Assert.Equal(status, client.Head!.Status);
            await FinishAsync(run, client, sent);
        }
    });

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public Task InterimResponse_DuringAnUpload_TheBodyArrivesOnce(int version) => CompareAsync(new(version), async run =>
    {
        foreach (var (framing, sent) in Framings.SelectMany(f => new[] { (f, 1000), (f, Beyond) }))
        {
            var (client, app) = await BeginAsync(run, $"POST /{framing}", sent);
            app.Send("100 Continue");
            client.Write(Upload[sent..28_000]);
            await app.ReceiveAsync(Upload[..28_000]);
            client.End(Upload[28_000..]);
            await app.CompleteAsync(Upload);
            app.Send(Ok, "ok");
            await client.CompleteAsync("ok");
        }
    });

    /// <summary>The unread body must not be taken for the next request.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public Task LocalReply_DuringAnUpload(int version) => CompareAsync(new(version), async run =>
    {
        await run.Pair.RouteAsync(
            new RouteRule { Match = new() { PathExact = "/418" }, Response = new() { StatusCode = 418 } },
            new RouteRule { Shares = [LanePair.All] });
        await run.Pair.DenyAsync(new IntentionHttpMatch { PathExact = "/403" });
        foreach (var (status, framing) in Framings.SelectMany(f => new[] { (403, f), (418, f) }))
        {
            var client = await run.BeginAsync($"POST /{status}{framing}", Upload[..1000]);
            Assert.Equal(status, (await client.HeadAsync()).Status);
            await FinishAsync(run, client, 1000);
        }
    });

    [Theory]
    [MemberData(nameof(SameVersions))]
    public Task AppIsDown_DuringAnUpload(int version, int appVersion) => CompareAsync(new(version, appVersion), async run =>
    {
        foreach (var framing in Framings)
        {
            await run.Pair.Api.MustApplyAsync(s => s with { Inbound = s.Inbound! with { LocalPort = FreePorts.Closed } });
            var client = await run.BeginAsync($"POST /{framing}", Upload[..1000]);
            Assert.Equal("UF", (await client.HeadAsync())["x-konsul-response-flags"]);
            await run.Pair.Api.MustApplyAsync(s => s with { Inbound = s.Inbound! with { LocalPort = run.Pair.App.Port } });
            await FinishAsync(run, client, 1000);
        }
    });

    [Theory]
    [MemberData(nameof(SameVersions))]
    public Task RequestTimeout_DuringAnUpload(int version, int appVersion) =>
        CompareAsync(new(version, appVersion), usesRealTime: false, async run =>
        {
            var timeout = TimeSpan.FromSeconds(7);
            await run.Pair.RouteAsync(new RouteRule { Shares = [LanePair.All with { RequestTimeout = timeout }] });
            foreach (var (framing, sent) in Framings.SelectMany(f => new[] { (f, 1000), (f, Beyond) }))
            {
                var (client, app) = await BeginAsync(run, $"POST /{framing}", sent);
                await run.WebTime.FireAsync(timeout);
                Assert.Equal(504, (await client.HeadAsync()).Status);
                Assert.False(await app.EndAsync());
                await FinishAsync(run, client, sent);
            }
        });

    [Fact]
    public Task PipelinedRequests_BehindUploadsAndFallbacks() => CompareAsync(new(), async run =>
    {
        var lookalike = "GET /smuggled HTTP/1.1\r\nHost: x\r\n\r\n";
        (string Head, string Body)[] requests =
        [
            ("POST / | content-length: #", Upload), ("GET /a", ""), ("POST /", Upload), ("POST / | content-length: #", lookalike),
            ("GET / | x-odd: a\tb", ""), ("POST /", $"0\r\n\r\n{lookalike}"), ("HEAD /", ""), ("GET /b", ""),
        ];
        foreach (var response in new[] { Ok, $"{Ok} | x-odd: a\tb" })
        {
            List<Exchange> clients = [];
            foreach (var (head, body) in requests)
            {
                clients.Add(await run.SendAsync(head, body));
            }

            foreach (var (client, (head, body)) in clients.Zip(requests))
            {
                var app = await run.AcceptAsync(client);
                await app.CompleteAsync(body);
                app.Send(response, head == "HEAD /" ? "" : head);
                await client.CompleteAsync(head == "HEAD /" ? "" : head);
            }
        }
    });

    /// <summary>Fails the first attempt of each upload: early, at the end of the retry buffer, beyond it, and at its end.</summary>
    private static Task RetryAsync(LaneSetup setup, Action<Exchange> fail, int status, bool retriesPost) => CompareAsync(setup, async run =>
    {
        await run.Pair.RouteAsync(new RouteRule { Shares = [LanePair.All], Retry = new RetryPolicy { NumRetries = 1, On = ["5xx"] } });
        (string Method, int Sent)[] cases =
            [("PUT", 0), ("PUT", 1000), ("PUT", Buffered), ("PUT", Buffered + 1), ("PUT", Upload.Length), ("POST", 1000), ("POST", Beyond)];
        foreach (var ((method, sent), framing) in cases.SelectMany(c => Framings.Select(f => (c, f))))
        {
            var (client, first) = await BeginAsync(run, $"{method} /{sent}{framing}", sent);

            fail(first);

            if (sent <= Buffered && (method == "PUT" || retriesPost))
            {
                var second = await run.AcceptAsync(client);
                client.End(Upload[sent..]);
                await second.CompleteAsync(Upload);
                second.Send(Ok, "ok");
                await client.CompleteAsync("ok");
            }
            else
            {
                Assert.Equal(status, (await client.HeadAsync()).Status);
                await first.EndAsync();
                await FinishAsync(run, client, sent);
            }
        }
    });

    /// <summary>An upload of which the app has received so much.</summary>
    private static async Task<(Exchange Client, Exchange App)> BeginAsync(LaneRun run, string head, int sent)
    {
        var isWhole = sent == Upload.Length;
        var client = await (isWhole ? run.SendAsync(head, Upload) : run.BeginAsync(head, Upload[..sent]));
        var app = await run.AcceptAsync(client);
        await (isWhole ? app.CompleteAsync(Upload) : app.ReceiveAsync(Upload[..sent]));
        return (client, app);
    }

    /// <summary>The client sends the rest of an upload that was refused, and then another request on that connection.</summary>
    private static async Task FinishAsync(LaneRun run, Exchange client, int sent)
    {
        await client.EndAsync();
        if (sent < Upload.Length)
        {
            client.End(Upload[sent..]);
        }

        await run.ForwardAsync("POST /next | content-length: #", "next");
    }

    private static Task CompareAsync(LaneSetup setup, Func<LaneRun, Task> script) => CompareAsync(setup, usesRealTime: true, script);

    private static async Task CompareAsync(LaneSetup setup, bool usesRealTime, Func<LaneRun, Task> script)
    {
        var buffers = new BufferBudget();
        setup = setup with
        {
            Options = o => o with { RetryBufferBytes = Buffered, Buffers = buffers },
            UsesRealTime = usesRealTime,

            // A request that directly follows the rest of an upload may count as pipelined.
            AllowsFallbacks = true,
            SourceAborts = true,
        };

        await LaneComparison.RunAsync(setup, script);

        await Eventually.TrueAsync(() => LentBlocks(buffers) == 0, () => $"{buffers.Pool.Lent} blocks were not returned");
    }

    /// <summary>
    /// Without event loops, a receive holds its block while it waits. A connection that is aborted then leaves the block to the collector,
    /// because the runtime may still write to it.
    /// </summary>
    private static int LentBlocks(BufferBudget buffers)
    {
        if (buffers.Pool.Lent > 0 && Sidecar.LongTimeouts.EventLoops == 0)
        {
            GC.Collect();
            GC.WaitForPendingFinalizers();
        }

        return buffers.Pool.Lent;
    }
}
