using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath.Harness;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath;

/// <summary>YARP times idle requests with the system clock, so these outcomes are asserted instead of compared.</summary>
public sealed class FastPathIdleTimeoutTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);
    private readonly CertFactory _certs = new();

    public static MatrixTheoryData<int, bool> Sides => new([1, 2], [true, false]);

    [Theory]
    [MemberData(nameof(Sides))]
    public async Task SilentApp_OrStalledUpload_Gets504(int version, bool inSource)
    {
        await using var run = await StartAsync(version);
        foreach (var isUpload in new[] { false, true })
        {
            var client = await (isUpload ? run.BeginAsync("POST /", "a") : run.SendAsync("POST /"));
            var app = await run.AcceptAsync(client);

            for (var i = 0; i < 20 && client.Head is null; i++)
            {
                await run.PassAsync(Timeout / 6, inSource ? run.WebTime : run.ApiTime);
            }

            var response = await client.HeadAsync();
            Assert.Equal((504, "UT"), (response.Status, response["x-konsul-response-flags"]));
            await app.FailureAsync();
        }
    }

    /// <summary>An idle connection drops its request object, and a later request gets a new one with timeouts of its own.</summary>
    [Fact]
    public async Task SilentApp_OnAConnectionThatWasIdle_Gets504()
    {
        await using var run = await StartAsync(1);
        await run.ForwardAsync("GET /");
        run.WebTime.Advance(TimeSpan.FromSeconds(3));
        await run.ForwardAsync("POST /", "streamed");
        var client = await run.SendAsync("GET /");
        await run.AcceptAsync(client);

        for (var i = 0; i < 20 && client.Head is null; i++)
        {
            await run.PassAsync(Timeout / 6, run.WebTime);
        }

        Assert.Equal(504, (await client.HeadAsync()).Status);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task SlowUploadAndDownload_OutlastTheTimeout(int version)
    {
        await using var run = await StartAsync(version);
        var client = await run.BeginAsync("POST /");
        var app = await run.AcceptAsync(client);

        await TrickleAsync(client, app);
        app.Begin("200 OK");
        await TrickleAsync(app, client);

        Assert.Empty(run.UnexpectedFallbacks());

        async Task TrickleAsync(Exchange from, Exchange to)
        {
            for (var i = 1; i <= 8; i++)
            {
                from.Write("a");
                await to.ReceiveAsync(new string('a', i));
                await run.PassAsync(Timeout / 6, run.WebTime, run.ApiTime);
            }

            from.End();
            await to.CompleteAsync(new string('a', 8));
        }
    }

    [Theory]
    [InlineData(1, "text/plain")]
    [InlineData(2, "text/plain")]
    [InlineData(1, "text/event-stream")]
    [InlineData(2, "text/event-stream")]
    public async Task RouteTimeout_ReplacesThoseOfTheProxy_AndRestartsWithEachPart(int version, string type)
    {
        await using var run = await StartAsync(version);
        await run.Pair.RouteAsync(new RouteRule { Shares = [LanePair.All], IdleTimeout = 4 * Timeout });
        var client = await run.SendAsync("GET /");
        var app = await run.AcceptAsync(client);
        app.Begin($"200 OK | content-type: {type}");

        for (var parts = 1; parts <= 3; parts++)
        {
            app.Write("a");
            await client.ReceiveAsync(new string('a', parts));
            await run.PassAsync(3 * Timeout, run.WebTime);
        }

        Assert.False(client.HasEnded);
        for (var i = 0; i < 20 && !client.HasEnded; i++)
        {
            await run.PassAsync(Timeout, run.WebTime);
        }

        Assert.False(await client.EndAsync());
        Assert.Empty(run.UnexpectedFallbacks());
    }

    [Fact]
    public async Task RouteTimeout_WhileTheUpstreamIsDialed_Gives504()
    {
        await using var run = await StartAsync(1);
        using var silentPeer = new TcpListener(IPAddress.Loopback, 0);
        silentPeer.Start();
        await run.Pair.Web.SetEndpointsAsync("api", ("silent", ((IPEndPoint)silentPeer.LocalEndpoint).Port));
        await run.Pair.RouteAsync(new RouteRule { Shares = [LanePair.All], IdleTimeout = TimeSpan.FromSeconds(7) });
        var client = await run.SendAsync("GET /");

        await run.WebTime.FireAsync(TimeSpan.FromSeconds(7));

        Assert.Equal(504, (await client.HeadAsync()).Status);
    }

    /// <summary>With one event loop, no request can overtake the end of the previous one and go to Kestrel.</summary>
    private Task<LaneRun> StartAsync(int version) => LaneRun.StartAsync(
        _certs, new(version, version) { Options = o => o with { RequestIdleTimeout = Timeout, EventLoops = 1 } }, Lane.Fast, Lane.Fast);
}
