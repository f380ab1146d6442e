using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.AccessLogs;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath;
using Konsul.Mesh.Proxy.Core.Traffic;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Core.Tests.Traffic;

/// <summary>What both ends report of requests that are no errors, but hang, are retried or are redirected.</summary>
public sealed class RequestOutcomeTests : IAsyncDisposable
{
    private readonly CertFactory _certs = new();
    private readonly ManualTimeProvider _time = new(TimeProvider.System.GetUtcNow());
    private readonly TaskCompletionSource _arrived = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _release = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private FakeApp _app = null!;
    private Sidecar _api = null!;
    private Sidecar _web = null!;
    private HttpClient _client = null!;
    private int _attempts;

    public static TheoryData<Lane, bool> LanesAndResponses =>
        new() { { Lane.Fast, false }, { Lane.Fast, true }, { Lane.Pipeline, false }, { Lane.Pipeline, true } };

    public async ValueTask DisposeAsync()
    {
        _release.TrySetResult();
        _client.Dispose();
        await _web.DisposeAsync();
        await _api.DisposeAsync();
        await _app.DisposeAsync();
        _certs.Dispose();
    }

    [Theory]
    [MemberData(nameof(LanesAndResponses))]
    public async Task Request_ThatHangs_CountsOnceAsOverdueAndThenAsLate(Lane lane, bool hasResponse)
    {
        await StartAsync(lane);
        var call = await HangAsync(hasResponse, CancellationToken.None);
        Assert.All([_api, _web], sidecar => Assert.Equal(default, OutcomesOf(sidecar)));

        _time.Advance(RequestReporter.OverdueAfter);

        var overdue = Incomplete(hasResponse) with { Overdue = 1 };
        var received = Assert.Single(_api.Engine.CollectTraffic().Edges).Value;
        Assert.Equal((overdue, overdue), (received.Outcomes, Assert.Single(received.Routes).Value.Outcomes));
        Assert.Equal(overdue, OutcomesOf(_web));
        Assert.All([_api, _web], sidecar => Assert.Equal(default, OutcomesOf(sidecar)));
        _release.SetResult();
        await call;
        await AssertBothReportAsync(new(Late: 1));
    }

    [Theory]
    [MemberData(nameof(LanesAndResponses))]
    public async Task Request_ThatHangsAndEndsWithinALongReport_CountsAsInShortOnes(Lane lane, bool hasResponse)
    {
        await StartAsync(lane);
        var call = await HangAsync(hasResponse, CancellationToken.None);
        for (var interval = 0; interval < 2; interval++)
        {
            _time.Advance(RequestReporter.OverdueAfter);
            _api.Engine.CountOverdueCalls();
            _web.Engine.CountOverdueCalls();
        }

        _release.SetResult();
        await call;

        await AssertBothReportAsync(Incomplete(hasResponse) with { Overdue = 1, Late = 1 });
    }

    [Theory]
    [MemberData(nameof(LanesAndResponses))]
    public async Task Request_WhoseClientGivesUp_IsIncomplete(Lane lane, bool hasResponse)
    {
        await StartAsync(lane);
        using var patience = new CancellationTokenSource();
        var call = await HangAsync(hasResponse, patience.Token);

        await patience.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => call);
        await AssertBothReportAsync(Incomplete(hasResponse) with { Abandoned = hasResponse ? 0 : 1 });
    }

    [Theory]
    [MemberData(nameof(LanePair.Lanes), MemberType = typeof(LanePair))]
    public async Task EventStream_HasTheLatencyOfItsHeaders(Lane lane)
    {
        await StartAsync(lane);
        _client.DefaultRequestHeaders.Accept.ParseAdd("text/event-stream");
        var call = await HangAsync(hasResponse: true, CancellationToken.None);

        _time.Advance(2 * RequestReporter.OverdueAfter);
        _release.SetResult();
        await call;

        var (_, sent) = await _web.EdgeAsync(stats => stats.Requests == 1);
        Assert.Equal(1, sent.Latency[0]);
    }

    [Theory]
    [MemberData(nameof(LanePair.Lanes), MemberType = typeof(LanePair))]
    public async Task Request_ThatARetrySaves_IsRetriedAndNoError(Lane lane)
    {
        await StartAsync(lane, TimeProvider.System);
        var rule = new RouteRule { Shares = [LanePair.All], Retry = new RetryPolicy { NumRetries = 1, OnStatusCodes = [500] } };
        await _web.MustApplyAsync(s => s with { RouteTables = s.RouteTables.SetItem(LanePair.Cluster, new(LanePair.Cluster, [rule])) });

        foreach (var path in new[] { "/fail-once", "/200", "/500" })
        {
            (await _client.GetAsync(path)).Dispose();
        }

        var (_, sent) = await _web.EdgeAsync(s => s.Requests == 3);
        Assert.Equal((1, new RequestOutcomes(Retried: 1)), (sent.Errors, sent.Outcomes));
    }

    [Theory]
    [MemberData(nameof(LanePair.Lanes), MemberType = typeof(LanePair))]
    public async Task Response_302But304_IsARedirect(Lane lane)
    {
        await StartAsync(lane);

        foreach (var path in new[] { "/302", "/304" })
        {
            (await _client.GetAsync(path)).Dispose();
        }

        await AssertBothReportAsync(new(Redirects: 1), requests: 2);
    }

    [Theory]
    [MemberData(nameof(LanePair.Lanes), MemberType = typeof(LanePair))]
    public async Task Request_ForAnUnknownHost_IsUnroutedOnce(Lane lane)
    {
        await StartAsync(lane);
        await _web.MustApplyAsync(s => s with
        {
            Outbound = s.Outbound.Add(
                new() { Name = "by-host", Address = "127.0.0.1", Port = 0, Protocol = ServiceProtocol.Http, Cluster = "" }),
        });
        using var client = Sidecar.Client(_web.Port("by-host"));

        using var response = await client.GetAsync("/200");

        await Eventually.TrueAsync(() => _web.Engine.CollectTraffic() is { Unrouted: 1, Edges: [] }, () => $"got {response.StatusCode}");
        Assert.Equal(0, _web.Engine.CollectTraffic().Unrouted);
    }

    private static RequestOutcomes Incomplete(bool hasResponse) => hasResponse ? new(Unfinished: 1) : new(Unanswered: 1);

    private static RequestOutcomes OutcomesOf(Sidecar sidecar) =>
        sidecar.Engine.CollectTraffic().Edges.Select(edge => edge.Value.Outcomes).SingleOrDefault();

    private async Task AssertBothReportAsync(RequestOutcomes expected, int requests = 1)
    {
        foreach (var sidecar in new[] { _api, _web })
        {
            var (_, stats) = await sidecar.EdgeAsync(s => s.Requests == requests);
            Assert.Equal((0, expected), (stats.Errors, stats.Outcomes));
        }
    }

    /// <returns>The call, once it hangs.</returns>
    private async Task<Task> HangAsync(bool hasResponse, CancellationToken cancellation)
    {
        var head = _client.GetAsync(hasResponse ? "/stall" : "/hang", HttpCompletionOption.ResponseHeadersRead, cancellation);
        await (hasResponse ? head : _arrived.Task);
        return ReadAsync();

        async Task ReadAsync()
        {
            using var response = await head;
            await response.Content.ReadAsStringAsync(cancellation);
        }
    }

    private async Task StartAsync(Lane lane, TimeProvider? time = null)
    {
        var options = Sidecar.LongTimeouts with { FastestLane = lane };
        _app = await FakeApp.StartAsync(RespondAsync);
        _api = await Sidecar.ForAppAsync(_certs, "api", _app.Port, ServiceProtocol.Http, options, time ?? _time);
        _web = await Sidecar.ForAppAsync(_certs, "web", _app.Port, ServiceProtocol.Http, options, time ?? _time);
        _client = Sidecar.Client(await _web.AddUpstreamAsync("api", ServiceProtocol.Http, ("a", _api.InboundPort)));
    }

    private async Task RespondAsync(HttpContext context)
    {
        var path = context.Request.Path.Value![1..];
        if (path is not ("hang" or "stall"))
        {
            var isFirstAttempt = Interlocked.Increment(ref _attempts) == 1;
            context.Response.StatusCode = int.TryParse(path, out var status) ? status : isFirstAttempt ? 500 : 200;
            return;
        }

        if (path == "stall")
        {
            await context.Response.WriteAsync("a part");
        }

        _arrived.SetResult();
        await _release.Task;
    }
}
