using System.Text.RegularExpressions;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Tests.Http.Http1;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Proxy.Core.Tests.Forwarding.Yarp;

/// <summary>The first request on a connection to the app goes through the forwarder, the second need not: nobody may see a difference.</summary>
public sealed partial class DirectForwarderTests
{
    private static readonly ProxyEngineOptions Direct = Sidecar.Patient with { FastestLane = Lane.Direct };
    private readonly CertFactory _certs = new();

    [Theory]
    [InlineData("GET /a?b=%20c HTTP/1.1\r\nHost: x\r\nAccept: a\r\nAccept: b\r\nCookie: a=1\r\nCookie: b=2\r\nX-Empty: \r\n")]
    [InlineData("GET / HTTP/1.1\r\nHost: x\r\nConnection: x-hop\r\nX-Hop: 1\r\nProxy-Authorization: a\r\nUpgrade-Insecure-Requests: 1\r\nAlt-Svc: a\r\n")]
    [InlineData("GET / HTTP/1.1\r\nHost: x\r\nx_forwarded_client_cert: liar\r\nX-Forwarded-For: 1.2.3.4\r\ntraceparent: 00-a-b-01\r\n")]
    [InlineData("DELETE /x HTTP/1.1\r\nHost: x\r\nUser-Agent: \u00e4\r\n")]
    public async Task Request_ForTheSecondTime_LooksTheSameToTheApp(string request)
    {
        using var app = new RecordingApp();
        await using var api = await Sidecar.ForAppAsync(_certs, "api", app.Port, ServiceProtocol.Http, Direct);
        await using var web = await Sidecar.StartAsync(_certs, "web", Direct);
        var port = await web.AddUpstreamAsync("api", ServiceProtocol.Http, ("a", api.InboundPort));

        await RawClient.AskAsync(port, request + "\r\n");
        await RawClient.AskAsync(port, request + "\r\n");

        var seen = app.Seen.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.Equal(2, seen.Length);
        Assert.Equal(seen[0], seen[1]);
        Assert.DoesNotContain("liar", seen[1], StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("HTTP/1.1 200 OK\r\nSet-Cookie: a\r\nSet-Cookie: b\r\nETag: \"1\"\r\nX-Own: \u00e4\r\nContent-Length: 2\r\n\r\nok")]
    [InlineData("HTTP/1.1 404 Nothing\r\nx-konsul-response-flags: UF\r\nAlt-Svc: a\r\nContent-Length: 2\r\n\r\nno")]
    [InlineData("HTTP/1.1 204 No Content\r\nContent-Length: 0\r\nVary: a\r\nVary: b\r\n\r\n")]
    [InlineData("HTTP/1.1 304 Not Modified\r\nContent-Length: 20\r\nETag: \"1\"\r\n\r\n")]
    [InlineData("HTTP/1.1 103 Early Hints\r\nLink: a\r\n\r\nHTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n")]
    [InlineData("HTTP/1.1 200 OK\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\nok")]
    public async Task Answer_ForTheSecondTime_LooksTheSameToTheClient(string answer)
    {
        using var app = RawApp.Start(async c =>
        {
            for (var first = true; await c.ReadHeadAsync() is not null; first = false)
            {
                // So that there is a connection to use again, whatever the answer does to its own.
                await c.WriteAsync(first && c.Number == 1 ? "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok" : answer);
            }
        });
        await using var api = await Sidecar.ForAppAsync(_certs, "api", app.Port, ServiceProtocol.Http, Direct);
        await using var web = await Sidecar.StartAsync(_certs, "web", Direct);
        var port = await web.AddUpstreamAsync("api", ServiceProtocol.Http, ("a", api.InboundPort));
        await RawClient.AskAsync(port, "GET / HTTP/1.1\r\nHost: x\r\n\r\n");

        var quick = await RawClient.AskAsync(port, "GET / HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
        var forwarded = await RawClient.AskAsync(port, "GET / HTTP/1.1\r\nHost: x\r\nContent-Type: a\r\nConnection: close\r\n\r\n");

        Assert.Equal(Dates().Replace(forwarded, ""), Dates().Replace(quick, ""));
    }

    [Fact]
    public async Task App_ThatStopsAnswering_IsGivenUpAfterTheIdleTimeout()
    {
        var asked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var app = RawApp.Start(async c =>
        {
            await c.ReadHeadAsync();
            await c.WriteAsync("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok");
            await c.ReadHeadAsync();
            asked.SetResult();
            await c.ReadHeadAsync();
        });
        var time = new ManualTimeProvider(TimeProvider.System.GetUtcNow());
        await using var api = await Sidecar.ForAppAsync(_certs, "api", app.Port, ServiceProtocol.Http, Direct with { UseKmux = false }, time);
        await using var web = await Sidecar.StartAsync(_certs, "web", Direct);
        var port = await web.AddUpstreamAsync("api", ServiceProtocol.Http, ("a", api.InboundPort));
        await RawClient.AskAsync(port, "GET / HTTP/1.1\r\nHost: x\r\n\r\n");

        var answering = RawClient.AskAsync(port, "GET / HTTP/1.1\r\nHost: x\r\n\r\n");
        await asked.Task.WaitAsync(Eventually.DefaultTimeout);
        await time.AdvanceUntilAsync("the request is given up", TimeSpan.FromSeconds(4), () => answering.IsCompleted);
        var answer = await answering;

        Assert.StartsWith("HTTP/1.1 504", answer, StringComparison.Ordinal);
        Assert.Contains("x-konsul-response-flags: UT", answer, StringComparison.OrdinalIgnoreCase);
    }

    [GeneratedRegex("Date: [^\r]*\r\n", RegexOptions.IgnoreCase)]
    private static partial Regex Dates();
}
