using System.Text;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath;
using Konsul.Mesh.Proxy.Core.Tests.Http.Http1;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Proxy.Core.Tests.Forwarding.Yarp;

/// <summary>Messages that Kestrel or YARP would refuse or change, and that must pass as on a direct connection.</summary>
public sealed class Http1FidelityTests : IDisposable
{
    private const string Switching = "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nContent-Length: 3\r\nUpgrade: ";
    private const string Cologne = "K\u00c3\u00b6ln";
    private readonly CertFactory _certs = new();

    [Theory]
    [MemberData(nameof(LanePair.Lanes), MemberType = typeof(LanePair))]
    public async Task Request_OnEveryLane_ReachesTheAppUnchanged(Lane lane)
    {
        await using var pair = await LanePair.StartAsync(_certs, LanePair.Options(lane), EchoHeadAsync);
        await pair.DenyAsync(new() { PathPrefix = "/admin" }, new() { PathExact = "/caf%C3%A9" });
        using var client = await pair.ConnectAsync();
        string[] unchanged =
        [
            $"GET /?city={Cologne} HTTP/1.1", $"GET /{Cologne} HTTP/1.1", "GET /?city=K\u00f6ln HTTP/1.1", "OPTIONS * HTTP/1.1",
            "GET / HTTP/1.1\r\nUpgrade-Insecure-Requests: 1", "GET / HTTP/1.1\r\nProxy-Authorization: Basic eA==",
            "GET / HTTP/1.1\r\nContent-Type: a/b", "GET / HTTP/1.1\r\nAuthorization: Key 1",
        ];
        (string Sent, string Seen)[] changed =
        [
            ($"GET /a/../{Cologne} HTTP/1.1", "GET /K%C3%B6ln HTTP/1.1"),
            ("GET /a\u00a0 HTTP/1.1", "GET /a%A0 HTTP/1.1"),
            ("POST / HTTP/1.0\r\nConnection: keep-alive", "POST / HTTP/1.1\r\nContent-Length: 0"),
            ($"\r\nPUT /{Cologne} HTTP/1.0\r\nConnection: keep-alive", $"PUT /{Cologne} HTTP/1.1\r\nContent-Length: 0"),
            ("GET / HTTP/1.1\r\nConnection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\nHTTP2-Settings: AAMAAABk", "GET / HTTP/1.1"),
            ("GET / HTTP/1.1\r\nConnection: Upgrade\r\nUpgrade: TLS/1.2, own, H2C",
                "GET / HTTP/1.1\r\nConnection: Upgrade\r\nUpgrade: own"),
        ];

        foreach (var (sent, seen) in unchanged.Select(u => (u, u)).Concat(changed))
        {
            Assert.Equal(seen, (await client.RequestAsync($"{sent}\r\nHost: x\r\n\r\n"))?.Body);
        }

        Assert.Equal(403, (await client.RequestAsync("GET /caf\u00c3\u00a9 HTTP/1.1\r\nHost: x\r\n\r\n"))!.Status);
    }

    [Fact]
    public async Task RequestLine_InsideABodyOrAfterAnUnreadOne_IsToldApart()
    {
        const string Line = $"POST /{Cologne} HTTP/1.0\r\n";
        await using var pair = await LanePair.StartAsync(_certs, LanePair.Options(Lane.Fast), (request, sidecar) =>
            sidecar.WriteAsync(Ok($"{request["host"]} {request.Body}")));
        await pair.RouteAsync(
            new RouteRule { Match = new() { PathExact = "/local" }, Response = LanePair.ResponseOnTheGeneralPath(418) },
            new RouteRule { Shares = [LanePair.All] });
        using var client = await pair.ConnectAsync();

        await client.WriteAsync(
            $"POST /local HTTP/1.1\r\nHost: x\r\nContent-Length: {Line.Length}\r\n\r\n{Line}"
            + $"POST /{Cologne} HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n{Line.Length:x}\r\n{Line}\r\n0\r\n\r\n"
            + $"{Line}Content-Length: {Line.Length}\r\n\r\n{Line}");

        Assert.Equal(418, (await client.ReadAsync())!.Status);
        Assert.Equal($"x {Line}", (await client.ReadAsync())!.Body);
        Assert.Equal($"api {Line}", (await client.ReadAsync())!.Body);
    }

    [Fact]
    public async Task RequestLine_AfterAnUnreadChunkedBody_MayHaveNonAsciiBytes()
    {
        await using var pair = await LanePair.StartAsync(
            _certs, LanePair.Options(Lane.Pipeline), (_, sidecar) => sidecar.WriteAsync(Ok("app")));
        await pair.RouteAsync(
            new RouteRule { Match = new() { PathExact = "/local" }, Response = new() { StatusCode = 418 } },
            new RouteRule { Shares = [LanePair.All] });
        using var client = await pair.ConnectAsync();

        // The chunk's data looks like the end of a body.
        await client.WriteAsync(
            "POST /local HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\nA;b=c\r\n0\r\n\r\n0\r\n\r\n\r\n0\r\nFace: 1\r\n\r\n"
            + $"GET /{Cologne} HTTP/1.1\r\nHost: x\r\n\r\n");

        Assert.Equal(418, (await client.ReadAsync())!.Status);
        Assert.Equal("app", (await client.ReadAsync())!.Body);
    }

    [Theory]
    [MemberData(nameof(LanePair.Lanes), MemberType = typeof(LanePair))]
    public async Task Response_OnEveryLane_KeepsItsStatusAndHeaders(Lane lane)
    {
        (string Method, string Response, string Seen)[] cases =
        [
            ("GET", "204 No Content\r\nContent-Length: 11\r\n\r\n", "204 No Content | date | "),
            ("GET", "204 No Content\r\nContent-Length: 11\r\n\r\nhello world", "204 No Content | date | "),
            ("HEAD", "204 No Content\r\nContent-Length: 11\r\n\r\n", "204 No Content | date | "),
            ("GET", "204 No Content\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n", "204 No Content | date | "),
            ("GET", "205 Reset Content\r\nContent-Length: 5\r\n\r\nhello", "205 Reset Content | content-length: 0 | date | "),
            ("GET", "205 Reset Content\r\nTransfer-Encoding: chunked\r\nTrailer: a\r\n\r\n0\r\n\r\n",
                "205 Reset Content | content-length: 0 | date | trailer: a | "),
            ("GET", "304 Not Modified\r\nContent-Length: 11\r\n\r\n", "304 Not Modified | content-length: 11 | date | "),
            ("HEAD", "200 OK\r\nContent-Length: 11\r\n\r\n", "200 OK | content-length: 11 | date | "),
            ("GET", "102 Processing\r\nContent-Length: 11\r\n\r\nHTTP/1.1 204 No Content\r\n\r\n", "204 No Content | date | "),
            ("GET", "407 No\r\nProxy-Authenticate: Basic\r\nAlt-Svc: clear\r\nContent-Length: 0\r\n\r\n",
                "407 No | alt-svc: clear | content-length: 0 | date | proxy-authenticate: Basic | "),
            ("GET", "426 No\r\nUpgrade: websocket\r\nContent-Length: 0\r\n\r\n",
                "426 No | content-length: 0 | date | upgrade: websocket | "),
        ];
        await using var pair = await LanePair.StartAsync(_certs, LanePair.Options(lane), (request, sidecar) =>
            sidecar.WriteAsync($"HTTP/1.1 {cases[int.Parse(request["x-case"]!)].Response}"));
        using var client = await pair.ConnectAsync();

        foreach (var (index, (method, _, seen)) in cases.Index())
        {
            await client.WriteAsync($"{method} / HTTP/1.1\r\nHost: x\r\nX-Case: {index}\r\n\r\n");
            Assert.Equal($"HTTP/1.1 {seen}", $"{await client.ReadAsync(method == "HEAD")}");
        }
    }

    [Theory]
    [InlineData(true, false, "Content-Length: 0\r\n\r\n")]
    [InlineData(true, true, "Connection: close\r\nContent-Length: 2\r\n\r\nok")]
    [InlineData(false, false, "Transfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n")]
    public async Task Upload_ThatIsAcceptedAtOnce_ArrivesWholeAfterTheClientHasClosed(bool usesKmux, bool isChunked, string rest)
    {
        var body = new string('x', 1024 * 1024);
        var received = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        using var app = RawApp.Start(async c =>
        {
            await c.ReadHeadAsync();
            await c.WriteAsync($"HTTP/1.1 202 Accepted\r\n{rest}");
            using var reader = new StreamReader(c.Stream, Encoding.Latin1);
            received.SetResult(await reader.ReadToEndAsync());
        });
        var options = LanePair.Options(Lane.Fast) with { UseKmux = usesKmux };
        await using var api = await Sidecar.ForAppAsync(_certs, "api", app.Port, ServiceProtocol.Http, options);
        await using var web = await Sidecar.StartAsync(_certs, "web", options);
        var port = await web.AddUpstreamAsync("api", ServiceProtocol.Http, ("a", api.InboundPort));
        using var client = await MessageStream.ConnectAsync(port);

        var framing = isChunked ? "Transfer-Encoding: chunked" : $"Content-Length: {body.Length}";
        Assert.Equal(202, (await client.RequestAsync($"POST / HTTP/1.1\r\nHost: x\r\n{framing}\r\n\r\n"))!.Status);
        await client.WriteAsync(isChunked ? $"{body.Length:x}\r\n{body}\r\n0\r\n\r\n" : body);
        client.EndSending();

        var bytes = await received.Task.WaitAsync(Eventually.DefaultTimeout);
        Assert.Equal(body.Length, bytes.AsSpan().Count('x'));
        Assert.EndsWith(isChunked ? "x\r\n0\r\n\r\n" : "x", bytes, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("tcp", "Content-Length: 2\r\n\r\n{}", "{}", true)]
    [InlineData("tcp", "Transfer-Encoding: chunked\r\n\r\n2\r\n{}\r\n0\r\n\r\n", "{}", false)]
    [InlineData("SPDY/3.1", "Content-Length: 0\r\n\r\n", "", true)]
    public async Task Post_WithAnUpgrade_OpensATunnel(string protocol, string rest, string body, bool usesKmux)
    {
        var options = LanePair.Options(Lane.Fast) with { UseKmux = usesKmux };
        await using var pair = await LanePair.StartAsync(_certs, options, async (request, sidecar) =>
        {
            await sidecar.WriteAsync($"{Switching}{request["upgrade"]}\r\n\r\n{request.Head[..4]} {request.Body}.");
            await sidecar.WriteAsync($"{await sidecar.UntilAsync(".")}!");
        });
        using var client = await pair.ConnectAsync();

        await client.WriteAsync($"POST / HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: {protocol}\r\n{rest}early ");

        var response = await client.ReadAsync();
        Assert.Equal($"HTTP/1.1 101 Switching Protocols | connection: Upgrade | date | upgrade: {protocol} | ", $"{response}");
        Assert.Equal($"POST {body}", await client.UntilAsync("."));
        await client.WriteAsync("late.");
        Assert.Equal("early late", await client.UntilAsync("!"));
    }

    [Theory]
    [InlineData("Connection: Upgrade\r\nUpgrade: websocket", $"{Switching}websocket\r\n\r\n", false)]
    [InlineData("Connection: Upgrade\r\nUpgrade: websocket", $"{Switching}websocket\r\n\r\n", true)]
    [InlineData("Accept: */*", "HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nTransfer-Encoding: chunked\r\n\r\n", false)]
    [InlineData("Accept: */*", "HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nTransfer-Encoding: chunked\r\n\r\n", true)]
    public async Task Stream_ThatIsSilent_EndsOnlyByAConfiguredTimeout(string headers, string head, bool isConfigured)
    {
        var time = new ManualTimeProvider(TimeProvider.System.GetUtcNow());
        var options = LanePair.Options(Lane.Fast) with { RequestIdleTimeout = TimeSpan.FromMinutes(1) };
        var opened = new TaskCompletionSource<MessageStream>(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var pair = await LanePair.StartAsync(
            _certs, isConfigured ? options with { StreamIdleTimeout = TimeSpan.FromMinutes(1) } : options,
            async (_, sidecar) =>
            {
                await sidecar.WriteAsync(head);
                opened.SetResult(sidecar);
                await sidecar.UntilAsync("never");
            },
            time);
        using var client = await pair.ConnectAsync();
        await client.WriteAsync($"GET / HTTP/1.1\r\nHost: x\r\n{headers}\r\n\r\n");
        await client.ReadAsync(isHead: true);
        var reading = client.UntilAsync("ok").AsTask();

        if (isConfigured)
        {
            await time.AdvanceUntilAsync("the stream is closed", TimeSpan.FromSeconds(4), () => reading.IsCompleted);
            await Assert.ThrowsAnyAsync<IOException>(() => reading);
            return;
        }

        time.Advance(TimeSpan.FromSeconds(330));

        // Due timers run on the event loops, which this request gives a turn.
        using var other = await pair.ConnectAsync();
        await other.RequestAsync("GET / HTTP/1.1\r\nHost: first\r\n\r\n");

        await (await opened.Task).WriteAsync("2\r\nok\r\n");
        Assert.Equal("2\r\n", await reading);
    }

    [Fact]
    public async Task WebSocketOverHttp2_WhenTheAppDoesNotProveItsKey_IsABadGateway()
    {
        await using var pair = await LanePair.StartAsync(_certs, LanePair.Options(Lane.Fast), (_, sidecar) =>
            sidecar.WriteAsync($"{Switching}websocket\r\nSec-WebSocket-Accept: wrong\r\n\r\n"));
        using var client = Sidecar.Client(pair.Port);
        using var request = new HttpRequestMessage(HttpMethod.Connect, "/")
        {
            Version = new Version(2, 0),
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Headers = { Protocol = "websocket" },
        };

        using var response = await client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);

        Assert.Equal(502, (int)response.StatusCode);
    }

    public void Dispose() => _certs.Dispose();

    private static string Ok(string body) => $"HTTP/1.1 200 OK\r\nContent-Length: {body.Length}\r\n\r\n{body}";

    /// <summary>Without the headers that every request has.</summary>
    private static Task EchoHeadAsync(Message request, MessageStream sidecar) => sidecar.WriteAsync(Ok(string.Join(
        "\r\n", request.Head.Split("\r\n").Where(l => l.Split(':')[0].ToLowerInvariant() is not ("host" or "x-forwarded-client-cert")))));
}
