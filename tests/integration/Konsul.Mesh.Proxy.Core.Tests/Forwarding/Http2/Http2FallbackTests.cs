using System.Collections.Immutable;
using System.Net;
using System.Net.Http.Headers;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath;
using Konsul.Mesh.TestKit;
using static Konsul.Mesh.Proxy.Core.Tests.Http.Http2.Http2Wire;

namespace Konsul.Mesh.Proxy.Core.Tests.Forwarding.Http2;

/// <summary>The general path behaves on the proxy's own HTTP/2 streams as it does on Kestrel's.</summary>
public class Http2FallbackTests
{
    private static readonly TimeSpan Limit = Eventually.DefaultTimeout;
    private static readonly byte[] Put = [0x02, 3, .. "PUT"u8, .. Get[1..]];

    public static TheoryData<Lane> Servers => Http2Pair.Servers;

    protected virtual bool IsIngress => false;

    [Theory]
    [MemberData(nameof(Servers))]
    public async Task UpstreamResponses_KeepTheirFraming(Lane lane)
    {
        const string Chunked = "Transfer-Encoding: chunked\r\n";
        (string Method, string Sent, string Received)[] cases =
        [
            ("GET", "200 OK\r\nContent-Length: 2\r\nX-A: 1\r\nX-A: 2\r\nX-B:\r\n\r\nok", "200 content-length=2 date x-a=1, 2 x-b= | ok | "),
            ("GET", $"200 OK\r\n{Chunked}Trailer: x-sum\r\n\r\n2\r\nok\r\n0\r\nx-sum: 1\r\n\r\n", "200 date trailer=x-sum | ok | x-sum=1"),
            ("HEAD", "200 OK\r\nContent-Length: 5\r\n\r\n", "200 content-length=5 date |  | "),
            ("HEAD", "200 OK\r\n\r\n", "200 date |  | "),
            ("GET", "204 No Content\r\nContent-Length: 0\r\n\r\n", "204 date |  | "),
            ("GET", "205 Reset Content\r\nContent-Length: 2\r\n\r\nok", "205 content-length=0 date |  | "),
            ("GET", "304 Not Modified\r\nContent-Length: 5\r\n\r\n", "304 content-length=5 date |  | "),
            ("GET", "426 Upgrade Required\r\nUpgrade: foo\r\nContent-Length: 0\r\n\r\n", "426 content-length=0 date |  | "),
        ];
        await using var pair = await StartAsync(lane);
        await pair.RouteAsync(Http2Pair.Forward);

        foreach (var (method, sent, received) in cases)
        {
            var response = DescribeAsync(pair, method);
            var (app, _) = await pair.AcceptAsync();
            await app.WriteAsync("HTTP/1.1 " + sent.Insert(sent.IndexOf('\n') + 1, "Connection: close\r\n"));
            Assert.Equal(received, await response);
        }
    }

    [Theory]
    [MemberData(nameof(Servers))]
    public async Task LocalResponses_KeepTheirFraming(Lane lane)
    {
        const string Text = "content-type=text/plain; charset=utf-8";
        var edits = new HeaderModifiers { Set = Map("x-edit", "1") };
        var unreachable = Http2Pair.Forward with { Shares = [Http2Pair.Forward.Shares[0] with { ResponseHeaders = edits }] };
        (string Method, RouteRule Rule, string Received)[] cases =
        [
            ("GET", Respond(200, "hi"), $"200 content-length=2 {Text} date | hi | "),
            ("HEAD", Respond(200, "hi"), $"200 content-length=2 {Text} date |  | "),
            ("GET", Respond(204, ""), $"204 {Text} date |  | "),
            ("GET", new() { Response = LanePair.ResponseOnTheGeneralPath(200, "hi") }, $"200 content-length=2 {Text} date | hi | "),
            ("HEAD", new() { Response = LanePair.ResponseOnTheGeneralPath(200, "hi") }, $"200 content-length=2 {Text} date |  | "),
            ("GET", new() { Response = LanePair.ResponseOnTheGeneralPath(204) }, $"204 {Text} date |  | "),
            ("GET", new() { Redirect = new() { Path = "/new" } }, "302 content-length=0 date location=/new?q=1 |  | "),
            ("HEAD", unreachable, $"503 content-length={(IsIngress ? 41 : 45)} {Text} date x-edit=1 x-konsul-response-flags=UH |  | "),

            // Neither can be sent, so the application fails.
            ("GET", Respond(205, "hi"), "500 content-length=0 date |  | "),
            ("GET", Respond(200, "hi", Map("x-a", "1\r\nx-b: 2")), "500 content-length=0 date |  | "),
        ];
        await using var pair = await StartAsync(lane);
        await pair.Web.SetEndpointsAsync("api");

        foreach (var (method, rule, received) in cases)
        {
            await pair.RouteAsync(rule);
            Assert.Equal(received, await DescribeAsync(pair, method));
        }

        static RouteRule Respond(int status, string body, ImmutableSortedDictionary<string, string>? headers = null) =>
            new() { Response = new() { StatusCode = status, Body = body, Headers = headers! } };
    }

    [Theory]
    [MemberData(nameof(Servers))]
    public async Task Expect100Continue_IsAnsweredWhenTheBodyIsWanted(Lane lane)
    {
        await using var pair = await StartAsync(lane);
        using var request = Http2Pair.Request("POST");
        (request.Content, request.Headers.ExpectContinue) = (new StringContent("hello"), true);

        var response = pair.Client.SendAsync(request);
        var (app, _) = await pair.AcceptAsync();
        await app.WriteAsync("HTTP/1.1 100 Continue\r\n\r\n");

        Assert.Equal("hello", await app.ReadAsync(5).WaitAsync(Limit));
        await app.WriteAsync(Http2Pair.Ok);
        Assert.Equal(HttpStatusCode.OK, (await response).StatusCode);
    }

    [Theory]
    [MemberData(nameof(Servers))]
    public async Task Retry_WhileTheUploadWaitsForTheClient_ReplaysTheBodyAndReadsTheRest(Lane lane)
    {
        await using var pair = await StartAsync(lane);
        await pair.RouteAsync(Http2Pair.Forward with { Retry = new RetryPolicy { NumRetries = 1, On = ["5xx"] } });
        using var client = await pair.ConnectAsync();
        await client.SendAsync(Frame(Headers, EndHeaders, 1, [.. Put, .. Literal("content-length", "6")]));
        await client.SendAsync(Frame(Data, 0, 1, "one"u8));
        var (first, _) = await pair.AcceptAsync();
        Assert.Equal("one", await first.ReadAsync(3).WaitAsync(Limit));

        await first.WriteAsync("HTTP/1.1 503 Busy\r\nConnection: close\r\nContent-Length: 0\r\n\r\n");
        var (second, _) = await pair.AcceptAsync();
        await client.SendAsync(Frame(Data, EndStream, 1, "two"u8));

        Assert.Equal("onetwo", await second.ReadAsync(6).WaitAsync(Limit));
        await second.WriteAsync(Http2Pair.Ok);
        Assert.False(await client.IsRefusedAsync(stream: 1));
    }

    [Theory]
    [MemberData(nameof(Servers))]
    public async Task LocalReply_BeforeTheUploadHasEnded_IsFollowedByAResetWithoutError(Lane lane)
    {
        await using var pair = await StartAsync(lane);
        await pair.RouteAsync(new RouteRule { Response = LanePair.ResponseOnTheGeneralPath(403, "no") });
        using var client = await pair.ConnectAsync();

        await client.SendAsync(Frame(Headers, EndHeaders, 1, Put));

        Assert.Equal("no"u8.ToArray(), (await client.ReadAsync(Data)).Payload);
        Assert.Equal([0, 0, 0, 0], (await client.ReadAsync(Reset)).Payload);
    }

    [Theory]
    [MemberData(nameof(Servers))]
    public async Task RequestTimeout_WhileTheClientsWindowIsClosed_ResetsTheStream(Lane lane)
    {
        var (time, timeout) = (new ManualTimeProvider(DateTimeOffset.UtcNow), TimeSpan.FromSeconds(7));
        await using var pair = await StartAsync(lane, time: time);
        await pair.RouteAsync(Http2Pair.Forward with { Shares = [Http2Pair.Forward.Shares[0] with { RequestTimeout = timeout }] });
        using var client = await pair.ConnectAsync(0, 4, 0, 0, 0, 0);
        await client.SendAsync(Frame(Headers, EndHeaders | EndStream, 1, Get));
        var (app, _) = await pair.AcceptAsync();
        await app.WriteAsync("HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nhe");
        await client.ReadAsync(Headers);

        await time.FireAsync(timeout);

        Assert.Equal([0, 0, 0, 2], (await client.ReadAsync(Reset)).Payload);
    }

    [Theory]
    [MemberData(nameof(Servers))]
    public async Task Mirror_GetsTheTargetAndTheBody(Lane lane)
    {
        await using var pair = await StartAsync(lane);
        await pair.RouteAsync(Http2Pair.Forward with { Mirrors = [new RouteMirror(Http2Pair.Cluster, 100)] });
        using var request = Http2Pair.Request("POST", "/a%20b?q=1");
        request.Content = new StringContent("hello");

        var response = pair.Client.SendAsync(request);
        var (app, _) = await pair.AcceptAsync();
        await app.ReadAsync(5).WaitAsync(Limit);
        await app.WriteAsync(Http2Pair.Ok);
        var (mirror, head) = await pair.AcceptAsync();

        Assert.Equal(HttpStatusCode.OK, (await response).StatusCode);
        Assert.StartsWith("POST /a%20b?q=1 HTTP/1.1\r\n", head, StringComparison.Ordinal);
        Assert.Equal("hello", await mirror.ReadAsync(5).WaitAsync(Limit));
    }

    private static ImmutableSortedDictionary<string, string> Map(string name, string value) =>
        ImmutableSortedDictionary<string, string>.Empty.Add(name, value);

    /// <summary>"status headers | body | trailers", without the value of Date.</summary>
    private static async Task<string> DescribeAsync(Http2Pair pair, string method)
    {
        using var request = Http2Pair.Request(method, "/?q=1");
        using var response = await pair.Client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        var headers = Fields(response.Headers, response.Content.Headers);
        return $"{(int)response.StatusCode} {headers} | {await response.Content.ReadAsStringAsync()} | {Fields(response.TrailingHeaders)}";

        static string Fields(params HttpHeaders[] all) => string.Join(' ', all.SelectMany(h => h.NonValidated)
            .Select(h => h.Key == "Date" ? "date" : $"{h.Key.ToLowerInvariant()}={h.Value}").Order(StringComparer.Ordinal));
    }

    private Task<Http2Pair> StartAsync(Lane lane, ProxyEngineOptions? options = null, TimeProvider? time = null) =>
        Http2Pair.StartAsync(IsIngress, lane, options, time);

    public sealed class AtAnIngress : Http2FallbackTests
    {
        protected override bool IsIngress => true;
    }
}
