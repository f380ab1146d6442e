using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath.Harness;
using static Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath.Harness.Http1TestConnection;
using static Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath.Harness.LaneRun;

namespace Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath;

/// <summary>Ordinary requests and responses stay on the fast path, and look as they do on the general path.</summary>
public class MessageComparisonTests
{
    private static readonly string[] Targets =
    [
        "/users/a%40b.example", "/a%20b?c=%20", "/K%C3%B6ln", "/k%c3%b6ln", "/%41%7e", "/a%25b", "/a%3Fb%23c", "/a/./b", "/a/../b", "/..",
        "/%2e%2E/b", "/a/%2e", "//a//b/", "/a%2Fb", "/a%2fb/../c", "/a%5Cb", "/a;b=c", "/a?b=/../%2F//", "/?", "/100%", "/a/..;/b",
    ];

    public static TheoryData<int, int> Versions => LaneSetup.Versions;

    public static TheoryData<int, int> SameVersions => LaneSetup.SameVersions;

    [Theory]
    [MemberData(nameof(Versions))]
    public Task LargeCookiesAndTokens(int client, int app) => CompareAsync(Mixed(client, app), async run =>
    {
        var credentials = $"cookie: session={new string('c', 8000)} | authorization: Bearer {new string('t', 4000)}";
        await run.ForwardAsync($"GET / | {credentials}");
        await run.ForwardAsync($"POST / | {credentials} | content-length: #", "hello");
        await run.ForwardAsync($"POST / | {credentials} | content-length: #", new string('b', 40_000));
        await run.ForwardAsync($"GET /?state={new string('q', 12_000)}");
    });

    [Theory]
    [MemberData(nameof(Versions))]
    public Task OrdinaryRequests(int client, int app) => CompareAsync(Mixed(client, app), async run =>
    {
        string[] requests =
        [
            "GET / | content-type: application/json", "GET / | content-length: 0", "GET / | content-type: a/b | content-length: 0",
            "DELETE /a | content-type: application/json", "DELETE /a | content-length: 0", "DELETE /a", "POST /a", "PUT /a", "PATCH /a",
            "POST /a | content-type: a/b", "POST /a | content-length: 0",
            "OPTIONS /a | origin: https://a | access-control-request-method: PUT",
            "GET / | x_a: 1 | x-a: 2", "GET / | x_forwarded_client_cert: forged", "GET / | accept: a | accept: b | cookie: a=1",
            $"GET / | authorization: Bearer {new string('t', 1000)} | x-empty: ", "GET / | te: trailers", "GET / | host: Api.Example:8080",
        ];
        foreach (var request in requests)
        {
            await run.ForwardAsync(request);
        }

        await run.ForwardAsync("DELETE /a | content-length: #", "{}");
        await run.ForwardAsync("HEAD /", response: "200 OK | content-length: 5", responseBody: "");

        await run.ForwardAsync("GET / | sec-fetch-mode: navigate | upgrade-insecure-requests: 1 | sec-ch-ua: \"A\";v=\"1\"");

        // Several HTTP/1.1 Cookie headers need the general path.
        run.AllowFallback(inSource: client == 1, inDestination: false);
        await run.ForwardAsync("GET / | cookie: a=1 | cookie: b=2");
        await run.ForwardAsync("HEAD /", response: "200 OK", responseBody: "");
    });

    [Theory]
    [MemberData(nameof(Versions))]
    public Task OrdinaryResponses(int client, int app) => CompareAsync(Mixed(client, app), async run =>
    {
        foreach (var status in
            new[] { "201 Created", "404 Not Found", "429 Too Many Requests", "500 Oops", "502 Bad", "503 Down", "599 Odd" })
        {
            await run.ForwardAsync("GET /", response: $"{status} | retry-after: 1 | content-length: #");
            await run.ForwardAsync("POST / | content-length: #", "a", response: $"{status} | content-type: text/plain");
        }

        foreach (var response in
            new[] { "204 No Content", "304 Not Modified | content-length: 9", "302 Found | location: /b | content-length: 0" })
        {
            await run.ForwardAsync("GET /", response: response, responseBody: "");
        }

        await run.ForwardAsync(
            "GET /", response: $"{Ok} | set-cookie: a=1 | set-cookie: b=2 | x_a: 1 | date: then | server: app | alt-svc: clear");
        await run.ForwardAsync("GET /", response: Ok, responseBody: Body(100_000));
        await run.ForwardAsync("GET /", response: "200 OK", responseBody: Body(100_000));
    });

    [Fact]
    public Task UpgradeOfferOfJava() => CompareAsync(new(), async run =>
    {
        const string Offer = "Connection: Upgrade, HTTP2-Settings | HTTP2-Settings: AAEAAEAAAAIAAAAAAAMAAABk | Upgrade: h2c";

        var (_, app) = await run.ForwardAsync($"GET / | {Offer} | content-length: 0");
        await run.ForwardAsync($"POST / | {Offer} | content-length: #", "a");
        await run.ForwardAsync($"POST / | {Offer}", "a");

        Assert.Null(app.Head!["upgrade"]);
    });

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public Task EarlyHints_ReachOnlyANavigation(int client) => CompareAsync(new(client), async run =>
    {
        foreach (var mode in new[] { "navigate", "cors" })
        {
            var browser = await run.SendAsync($"GET / | sec-fetch-mode: {mode}");
            var app = await run.AcceptAsync(browser);
            app.Send("103 Early Hints | link: </a.css>; rel=preload");
            await (mode == "navigate" && client == 1 ? browser.InterimAsync() : Task.CompletedTask);
            app.Send(Ok, "ok");
            await browser.CompleteAsync("ok");
        }
    });

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public Task ExpectContinue(int version) => CompareAsync(new(version), async run =>
    {
        run.AllowFallback();
        var client = await run.BeginAsync("PUT / | expect: 100-continue | content-length: 5");
        var app = await run.AcceptAsync(client);
        app.Send("100 Continue");
        await client.InterimAsync();
        client.End("hello");
        await app.CompleteAsync("hello");
        app.Send(Ok, "ok");
        await client.CompleteAsync("ok");
        await run.ForwardAsync("GET /next");
    });

    /// <summary>A sidecar with each setting, behind or in front of one that leaves the request alone.</summary>
    [Theory]
    [InlineData(2, true)]
    [InlineData(1, false)]
    public Task Normalization(int client, bool inSource) => CompareAsync(new(client), async run =>
    {
        var off = new RequestNormalization { InsecureDisablePathNormalization = true };
        RequestNormalization[] settings =
        [
            new(), off, new() { MergeSlashes = true, HeadersWithUnderscoresAction = "DROP_HEADER" },
            new() { PathWithEscapedSlashesAction = "REJECT_REQUEST", HeadersWithUnderscoresAction = "REJECT_REQUEST" },
            new() { PathWithEscapedSlashesAction = "UNESCAPE_AND_FORWARD" },
            new() { PathWithEscapedSlashesAction = "UNESCAPE_AND_REDIRECT" },
        ];
        foreach (var setting in settings)
        {
            await run.Pair.Web.MustApplyAsync(s => s with { Outbound = [s.Outbound[0] with { Normalization = inSource ? setting : off }] });
            await run.Pair.Api.MustApplyAsync(s => s.Gateway is null
                ? s with { Inbound = s.Inbound! with { Normalization = inSource ? off : setting } }
                : s with { Gateway = s.Gateway with { Normalization = inSource ? off : setting } });

            if (setting.HeadersWithUnderscoresAction == "DROP_HEADER")
            {
                run.AllowFallback(inSource, !inSource);
            }

            foreach (var target in Targets.Append("/ | x_a: 1"))
            {
                await run.StatusAsync($"GET {target}");
            }
        }
    });

    [Fact]
    public Task EscapedPath_IsAuthorizedInItsNormalForm() => CompareAsync(new(), async run =>
    {
        var off = new RequestNormalization { InsecureDisablePathNormalization = true };
        await run.Pair.Web.MustApplyAsync(s => s with { Outbound = [s.Outbound[0] with { Normalization = off }] });
        await run.Pair.DenyAsync(new IntentionHttpMatch { PathPrefix = "/admin" });

        foreach (var target in new[] { "/%61dmin", "/a/../admin", "/a/%2e%2e/admin/b", "/./admin" })
        {
            Assert.Equal(403, await run.StatusAsync($"GET {target}"));
        }

        Assert.Equal(200, await run.StatusAsync("GET /admin/../b"));
    });

    [Theory]
    [MemberData(nameof(SameVersions))]
    public Task Uploads(int client, int app) => CompareAsync(new(client, app), async run =>
    {
        foreach (var size in new[] { 1, 4096, 16_384, 32_769, 65_536, 65_537, 300_000 })
        {
            await run.ForwardAsync("POST / | content-length: #", Body(size));
            await run.ForwardAsync("PUT /", Body(size));
        }
    });

    [Theory]
    [MemberData(nameof(SameVersions))]
    public Task SlowUpload_ReachesTheAppPieceByPiece(int version, int appVersion) =>
        CompareAsync(new(version, appVersion), async run =>
        {
            var body = Body(80_000);
            foreach (var head in new[] { "POST /", $"POST / | content-length: {body.Length}" })
            {
                var client = await run.BeginAsync(head);
                var app = await run.AcceptAsync(client);
                var sent = 0;
                foreach (var end in new[] { 1, 2, 5000, 70_000, 79_999 })
                {
                    client.Write(body[sent..end]);
                    await app.ReceiveAsync(body[..(sent = end)]);
                }

                client.End(body[sent..]);
                await app.CompleteAsync(body);
                app.Send(Ok, "ok");
                await client.CompleteAsync("ok");
            }
        });

    [Fact]
    public Task ChunkedUpload_CutInsideItsFraming() => CompareAsync(new(), async run =>
    {
        var client = (Http1Exchange)await run.BeginAsync("POST / | trailer: x-sum");
        var app = await run.AcceptAsync(client);
        var received = "";
        foreach (var (bytes, data) in
            new[] { ("1\r\na\r", "a"), ("\n01\r\nb\r\n1", "b"), (";x=y\r\nc\r\n2;x\r", "c"), ("\nde\r\n0\r\nx-s", "de") })
        {
            client.SendRaw(bytes);
            await app.ReceiveAsync(received += data);
        }

        client.SendRaw("um: 1\r\n\r\n");
        await app.CompleteAsync("abcde");
        app.Send(Ok, "ok");
        await client.CompleteAsync("ok");
        Assert.Equal("x-sum: 1", app.Trailers);
    });

    [Theory]
    [MemberData(nameof(Versions))]
    public Task Trailers(int client, int app) => CompareAsync(Mixed(client, app), async run =>
    {
        const string Forbidden = "x-forwarded-client-cert: forged | x_forwarded_for: 1 | authorization: a | cookie: a=1";

        var (_, announced) = await run.ForwardAsync("POST / | trailer: x-sum, x-b", "hello", "x-sum: 1 | x-other: 2 | x-sum: 3");
        var (_, unannounced) = await run.ForwardAsync("POST /", "hello", "x-sum: 1");
        var (_, forbidden) = await run.ForwardAsync(
            "POST / | trailer: x-forwarded-client-cert, x_forwarded_for, authorization, cookie", "hello", Forbidden);
        await run.ForwardAsync("POST / | trailer: x-sum", "hello");
        await run.ForwardAsync("POST / | trailer: X-Sum", Body(100_000), "x-sum: 1");
        foreach (var request in new[] { "GET /", "GET / | te: trailers" })
        {
            await run.ForwardAsync(request, response: "200 OK | trailer: x-sum", responseTrailers: "x-sum: 1 | x-other: 2");
            await run.ForwardAsync(request, response: "200 OK | trailer: x-sum");
            await run.ForwardAsync(request, response: "200 OK", responseTrailers: "x-sum: 1");
            await run.ForwardAsync(request, response: "200 OK | trailer: x-sum", responseBody: Body(100_000), responseTrailers: "x-sum: 1");
        }

        Assert.Equal(("x-sum: 1 | x-sum: 3", "", ""), (announced.Trailers, unannounced.Trailers, forbidden.Trailers));
    });

    [Theory]
    [MemberData(nameof(SameVersions))]
    public Task StreamedResponse_ReachesTheClientPieceByPiece(int version, int appVersion) =>
        CompareAsync(new(version, appVersion), async run =>
        {
            var client = await run.SendAsync("GET / | accept: text/event-stream");
            var app = await run.AcceptAsync(client);
            app.Begin("200 OK | content-type: text/event-stream");
            await client.HeadAsync();
            app.Write("one");
            await client.ReceiveAsync("one");
            app.End("two");
            await client.CompleteAsync("onetwo");
        });

    [Theory]
    [MemberData(nameof(SameVersions))]
    public Task BrokenMessage_DoesNotLookComplete(int version, int appVersion) =>
        CompareAsync(new(version, appVersion), async run =>
        {
            foreach (var length in new[] { "", " | content-length: 10" })
            {
                var client = await run.SendAsync("GET /response");
                var app = await run.AcceptAsync(client);
                app.Begin($"200 OK{length}", "one");
                await client.ReceiveAsync("one");
                app.Abort();
                Assert.False(await client.EndAsync());
                await run.ForwardAsync("GET /next");
            }
        });

    [Theory]
    [MemberData(nameof(SameVersions))]
    public Task AbandonedUpload_DoesNotLookComplete(int version, int appVersion) =>
        CompareAsync(new(version, appVersion) { ClientAborts = true }, async run =>
        {
            foreach (var length in new[] { "", " | content-length: 10" })
            {
                var client = await run.BeginAsync($"POST /{length}", "one");
                var app = await run.AcceptAsync(client);
                await app.ReceiveAsync("one");
                client.Abort(errorCode: 8);
                Assert.False(await app.EndAsync());
                await run.ForwardAsync("GET /next");
            }
        });

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public Task Http2Client_WithoutADeclaredProtocol(int app) =>
        CompareAsync(new(Client: 2, app) { Protocol = ServiceProtocol.Auto, MixesPaths = true }, async run =>
        {
            await run.ForwardAsync("GET /a%40b");
            await run.ForwardAsync("POST / | content-length: #", Body(100_000));
            await run.ForwardAsync("GET /", response: "200 OK", responseTrailers: "x-sum: 1");
        });

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public Task ConcurrentHttp2Streams_AnsweredInReverse(int appVersion) => CompareAsync(new(Client: 2, appVersion), async run =>
    {
        Stack<(Exchange Client, Exchange App, string Body)> open = [];
        for (var i = 1; i <= 20; i++)
        {
            var client = await run.BeginAsync("POST /", Body(i));
            open.Push((client, await run.AcceptAsync(client), Body(i * 1000)));
        }

        foreach (var ((client, _, body), i) in open.Select((s, i) => (s, open.Count - i)))
        {
            client.End(body[i..]);
        }

        foreach (var (client, app, body) in open)
        {
            await app.CompleteAsync(body);
            app.Send("200 OK", body);
            await client.CompleteAsync(body);
        }
    });

    private static LaneSetup Mixed(int client, int app) => new(client, app) { MixesPaths = client == app };

    private protected virtual Task CompareAsync(LaneSetup setup, Func<LaneRun, Task> script) => LaneComparison.RunAsync(setup, script);

    [Trait("Suite", "long")]
    public sealed class AtATerminatingGateway : MessageComparisonTests
    {
        /// <summary>A gateway speaks HTTP/2 to an external service only if that is declared.</summary>
        private protected override Task CompareAsync(LaneSetup setup, Func<LaneRun, Task> script) => base.CompareAsync(
            setup with { IsTerminating = true, Protocol = setup.App == 2 ? ServiceProtocol.Http2 : setup.Protocol }, script);
    }
}
