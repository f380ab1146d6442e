using System.Threading.Channels;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Transport.Buffers;
using static Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath.LanePair;

namespace Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath;

/// <summary>Early termination of a request or connection behaves the same in every lane. The test plays the app.</summary>
public sealed class FastPathTerminationTests
{
    private const string Streaming = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n";
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);
    private readonly CertFactory _certs = new();
    private readonly ManualTimeProvider _time = new(TimeProvider.System.GetUtcNow());
    private readonly Channel<MessageStream> _asked = Channel.CreateUnbounded<MessageStream>();

    public static TheoryData<Lane> EveryLane => Lanes;

    [Theory]
    [MemberData(nameof(EveryLane))]
    public async Task ClientThatLeaves_IsNotCountedAsATimeoutOfTheInstance(Lane lane)
    {
        await using var pair = await StartAsync(Options(lane));
        var (client, _) = await BeginAsync(pair);

        client.Dispose();

        await pair.EndedAsync(2);
        Assert.All([pair.Web, pair.Api], s => Assert.Single(s.MetricLines("konsul_mesh_requests_total"), l => l.Contains("\"499\"") && l.Contains("\"DC\"")));
    }

    [Theory]
    [MemberData(nameof(EveryLane))]
    public async Task Stream_PassesPieceByPieceUntilItIsDenied(Lane lane)
    {
        await using var pair = await StartAsync(Options(lane));
        var (client, app) = await BeginAsync(pair);
        await app.WriteAsync(Streaming);
        await client.ReadAsync(isHead: true);
        await pair.DenyAsync(new IntentionHttpMatch { PathExact = "/other" });
        await app.WriteAsync("3\r\none\r\n");
        await client.UntilAsync("one\r\n");

        await pair.DenyAsync(new IntentionHttpMatch { PathExact = "/" });

        await Assert.ThrowsAnyAsync<IOException>(() => client.UntilAsync("0\r\n").AsTask());
        await pair.EndedAsync(2);
        Assert.Single(pair.Api.MetricLines("konsul_mesh_requests_total"), l => l.Contains("\"INT\""));
    }

    [Theory]
    [MemberData(nameof(EveryLane))]
    public async Task Stream_ThatTurnsMalformed_DoesNotLookComplete(Lane lane)
    {
        await using var pair = await StartAsync(Options(lane));
        var (client, app) = await BeginAsync(pair);
        await app.WriteAsync($"{Streaming}3\r\none\r\n");
        await client.UntilAsync("one\r\n");

        await app.WriteAsync("1\r\ntwo\r\n0\r\n\r\n");

        await Assert.ThrowsAnyAsync<IOException>(() => client.UntilAsync("0\r\n").AsTask());
    }

    [Theory]
    [MemberData(nameof(EveryLane))]
    public async Task RequestTimeoutOfARoute_Is504(Lane lane)
    {
        await using var pair = await StartAsync(Options(lane), _time);
        var timeout = 7 * Second;
        await pair.RouteAsync(new RouteRule { Shares = [All with { RequestTimeout = timeout }] });
        var (client, _) = await BeginAsync(pair);

        await _time.FireAsync(timeout);

        var answer = await client.ReadAsync();
        Assert.Equal((504, "UT"), (answer!.Status, answer["x-konsul-response-flags"]));
    }

    [Theory]
    [MemberData(nameof(EveryLane))]
    public async Task IdleTimeoutOfARoute_HoldsOnAnOpenLinkToo(Lane lane)
    {
        await using var pair = await StartAsync(Options(lane));
        await pair.RouteAsync(new RouteRule { Shares = [All], IdleTimeout = Second / 10 });
        using var client = await pair.ConnectAsync();

        Assert.Equal(504, (await client.RequestAsync(Get))!.Status);
    }

    [Theory]
    [MemberData(nameof(EveryLane))]
    public async Task PerTryTimeout_IsFollowedByAnotherAttempt(Lane lane)
    {
        await using var pair = await StartAsync(Options(lane), _time);
        await pair.RouteAsync(new RouteRule { Shares = [All], Retry = new RetryPolicy { NumRetries = 1, On = ["5xx"], PerTryTimeout = 10 * Second } });
        var (client, _) = await BeginAsync(pair);

        await _time.FireAsync(10 * Second);
        await _time.AdvanceUntilAsync("the app is asked again", Second / 100, () => _asked.Reader.Count > 0);
        await (await _asked.Reader.ReadAsync()).WriteAsync(Ok);

        Assert.Equal(200, (await client.ReadAsync())!.Status);
    }

    [Theory]
    [MemberData(nameof(EveryLane))]
    public async Task CircuitBreaker_LastSlot_IsHeldUntilTheResponse(Lane lane)
    {
        await using var pair = await StartAsync(Options(lane));
        await pair.ChangeClusterAsync(c => c with { Limits = new CircuitLimits { MaxConcurrentRequests = 1 } });
        var (client, app) = await BeginAsync(pair);
        using var other = await pair.ConnectAsync();

        Assert.Equal("UO", (await other.RequestAsync(Get))!["x-konsul-response-flags"]);
        await app.WriteAsync("HTTP/1.1 500 Oh\r\nContent-Length: 0\r\n\r\n");
        Assert.Equal(500, (await client.ReadAsync())!.Status);
        Assert.Equal(200, (await client.RequestAsync("GET / HTTP/1.1\r\nHost: first\r\n\r\n"))!.Status);
    }

    [Theory]
    [InlineData(Lane.Fast, 200)]
    [InlineData(Lane.Fast, 500)]
    [InlineData(Lane.Pipeline, 200)]
    public async Task Drain_ClosesIdleConnectionsAndWaitsForTheAnswer(Lane lane, int status)
    {
        await using var pair = await StartAsync(Options(lane));
        using var plain = await pair.ConnectAsync();
        using var odd = await pair.ConnectAsync();
        await plain.RequestAsync("GET / HTTP/1.1\r\nHost: first\r\n\r\n");
        await odd.RequestAsync("GET /./ HTTP/1.1\r\nHost: first\r\n\r\n");
        var (client, app) = await BeginAsync(pair);

        var drain = pair.Web.Engine.DrainAsync(TimeSpan.FromHours(1));
        Assert.Null(await plain.ReadAsync());
        Assert.Null(await odd.ReadAsync());
        await app.WriteAsync($"HTTP/1.1 {status} So\r\nContent-Length: 0\r\n\r\n");

        var answer = await client.ReadAsync();
        Assert.Equal((status, "close"), (answer!.Status, answer["connection"]));
        await drain.WaitAsync(Eventually.DefaultTimeout);
    }

    [Theory]
    [MemberData(nameof(EveryLane))]
    public async Task Drain_AtItsDeadline_AbortsRemainingRequests(Lane lane)
    {
        await using var pair = await StartAsync(Options(lane));
        var (client, _) = await BeginAsync(pair);

        await pair.Web.Engine.DrainAsync(TimeSpan.Zero);

        Assert.Null(await client.ReadAsync());
    }

    [Theory]
    [InlineData(Ok, 3, 3600)]
    [InlineData($"{Streaming}2\r\nok\r\n", 3600, 3)]
    public async Task IdleConnection_OnTheFastPath_TimesOut(string answer, int betweenRequests, int withinOne)
    {
        await using var pair = await StartAsync(Options(Lane.Fast) with { ClientKeepAlive = betweenRequests * 60 * Second, RequestIdleTimeout = withinOne * 60 * Second }, _time);
        var (client, app) = await BeginAsync(pair);
        await app.WriteAsync(answer);
        await client.UntilAsync("ok");
        var (ending, began) = (client.ReadAsync(), _time.GetTimestamp());

        await _time.AdvanceUntilAsync("it is closed", 4 * Second, () => ending.IsCompleted);

        Assert.Null(await ending);
        Assert.True(_time.GetElapsedTime(began) < TimeSpan.FromHours(1));
    }

    [Fact]
    [Trait("Suite", "long")]
    public async Task MoreRequestsAtOnceThanALinkHasStreams_OpenOneMoreLinkAndKeepBoth()
    {
        await using var pair = await StartAsync(Options(Lane.Fast));
        for (var round = 0; round < 2; round++)
        {
            List<(MessageStream Client, MessageStream App)> open = [];
            while (open.Count < 1010)
            {
                open.Add(await BeginAsync(pair));
            }

            foreach (var (client, app) in open)
            {
                await app.WriteAsync(Ok);
                Assert.Equal(200, (await client.ReadAsync())!.Status);
                client.Dispose();
            }
        }

        Assert.Equal(2, pair.Api.Engine.DescribeListeners().Single().Accepted);
    }

    [Fact]
    public async Task MemoryBound_OnceReached_ClosesNewConnectionsAndServesOpenOnes()
    {
        await using var pair = await StartAsync(Options(Lane.Fast));
        var buffers = new BufferBudget();
        var collector = new Collector(new ProcessMemory(buffers), buffers.Pool, _time);
        var options = Options(Lane.Fast) with { MaxMemoryBytes = 1 << 20, Collector = collector };
        await using var web = await Sidecar.StartAsync(_certs, "web", options, time: _time);
        var bounded = pair with { Port = await web.AddUpstreamAsync("api", ServiceProtocol.Http, ("a", pair.Api.InboundPort)) };
        var (client, app) = await BeginAsync(bounded);

        _time.Advance(Second);

        using var late = await bounded.ConnectAsync();
        Assert.Null(await late.ReadAsync());
        await Eventually.TrueAsync(() => web.Metrics.Bounds.Memory.Value == 1, () => web.Metrics.Bounds.Memory.Value);
        await app.WriteAsync(Ok);
        Assert.Equal(200, (await client.ReadAsync())!.Status);
    }

    private Task<LanePair> StartAsync(ProxyEngineOptions options, TimeProvider? time = null) =>
        LanePair.StartAsync(_certs, options, (_, sidecar) => _asked.Writer.WriteAsync(sidecar).AsTask(), time);

    /// <summary>A request on a new connection, which has come to the app.</summary>
    private async Task<(MessageStream Client, MessageStream App)> BeginAsync(LanePair pair)
    {
        var client = await pair.ConnectAsync();
        await client.WriteAsync(Get);
        return (client, await _asked.Reader.ReadAsync().AsTask().WaitAsync(Eventually.DefaultTimeout));
    }
}
