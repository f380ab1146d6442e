using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Core.Tests.Resilience;

/// <summary>A slow request is hedged to a second instance. Each test scripts the responses by arrival order.</summary>
public sealed class HedgeTests : IAsyncDisposable
{
    private const string Api = "api.default.dc1";

    /// <summary>Measured on a clock that is frozen until the first requests have arrived.</summary>
    private static readonly TimeSpan Soon = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan Never = TimeSpan.FromHours(1);
    private readonly CertFactory _certs = new();
    private readonly ManualTimeProvider _time = new(TimeProvider.System.GetUtcNow());
    private readonly List<IAsyncDisposable> _running = [];
    private readonly TaskCompletionSource _gone = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Sidecar _web = null!;
    private int _requests;

    [Fact]
    public async Task Get_WhoseInstanceHangs_IsHedgedAndTheFirstAttemptCanceled()
    {
        using var client = await StartAsync(Soon, (number, context) => number == 1 ? HangAsync(context) : context.Response.WriteAsync("second"));

        var answer = client.GetStringAsync("/");
        await HedgeAsync(first: 1, hedged: 1);

        Assert.Equal("second", await answer);
        await _gone.Task.WaitAsync(Eventually.DefaultTimeout);
        Assert.Equal((1, 1, 0),
            (_web.Metrics.Retries.Hedged(Api).Value, _web.Metrics.Retries.HedgesWon(Api).Value, _web.Metrics.Retries.Made(Api).Value));
        await Eventually.HoldsAsync("nothing is pending", () => Task.FromResult(_web.Engine.Describe().Clusters.Single().Endpoints.All(e => e.Pending == 0)));
    }

    [Theory]
    [InlineData(500)]
    [InlineData(429)]
    public async Task Get_WhoseSecondInstanceFails_WaitsForTheFirst(int status)
    {
        var failed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var client = await StartAsync(Soon, async (number, context) =>
        {
            if (number == 2)
            {
                context.Response.StatusCode = status;
                context.Response.OnCompleted(() => Task.FromResult(failed.TrySetResult()));
                return;
            }

            await failed.Task;
            await context.Response.WriteAsync("first");
        });

        var answer = client.GetStringAsync("/");
        await HedgeAsync(first: 1, hedged: 1);

        Assert.Equal("first", await answer);
        Assert.Equal((1, 0), (_web.Metrics.Retries.Hedged(Api).Value, _web.Metrics.Retries.HedgesWon(Api).Value));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Get_WhoseSidecarHangs_IsHedgedToAnInstanceWithoutOne(bool isOnGeneralPath)
    {
        await using var plain = await FakeApp.StartAsync(context => context.Response.WriteAsync("plain"));
        using var client = await StartAsync(Soon, (_, http) => Task.Delay(Timeout.Infinite, http.RequestAborted), TimeProvider.System);
        var unmeshed = new Model.Snapshots.Endpoint("plain", "127.0.0.1", plain.Port, 1) { IsPlaintext = true };
        var share = isOnGeneralPath ? Forwarding.FastPath.LanePair.AllOnTheGeneralPath : Forwarding.FastPath.LanePair.All;
        await _web.MustApplyAsync(s => s with
        {
            Endpoints = s.Endpoints.SetItem(Api, [s.Endpoints[Api][0], unmeshed]),
            RouteTables = s.RouteTables.SetItem(Api, new RouteTable(Api, [s.RouteTables[Api].Rules[0] with { Shares = [share] }])),
        });

        while (Volatile.Read(ref _requests) == 0)
        {
            Assert.Equal("plain", await client.GetStringAsync("/"));
        }
    }

    /// <summary>One instance hangs with the first request, the other has more to do, so that the last request tries the one that hangs.</summary>
    [Fact]
    public async Task Get_ThatTriesAnInstanceThatHangs_IsAnsweredByTheOtherWithoutARule()
    {
        var hanging = 0;
        using var client = await StartAsync(TimeSpan.Zero, (_, context) =>
        {
            var port = context.Connection.LocalPort;
            Interlocked.CompareExchange(ref hanging, port, 0);
            return port == hanging || context.Request.Path == "/held" ? Task.Delay(Timeout.Infinite, context.RequestAborted) : context.Response.WriteAsync("other");
        });
        await HoldAsync(1);
        _time.Advance(TimeSpan.FromMilliseconds(500));
        await HoldAsync(4);
        _time.Advance(TimeSpan.FromMilliseconds(600));

        var answer = client.GetStringAsync("/");
        await Eventually.HoldsAsync("it arrives", () => Task.FromResult(Volatile.Read(ref _requests) == 6));
        await _time.AdvanceUntilAsync("the other one is asked", Soon, () => _web.Metrics.Retries.Hedged(Api).Value == 1);

        Assert.Equal("other", await answer);

        async Task HoldAsync(int requests)
        {
            var before = _requests;
            for (var i = 0; i < requests; i++)
            {
                _ = client.GetAsync("/held");
            }

            await Eventually.HoldsAsync("they arrive", () => Task.FromResult(Volatile.Read(ref _requests) == before + requests));
        }
    }

    [Theory]
    [InlineData("GET", 0)]
    [InlineData("POST", 20)]
    [InlineData("DELETE", 20)]
    public async Task Request_FastOrUnsafe_IsNotHedged(string method, int delayMs)
    {
        var delay = delayMs == 0 ? Never : TimeSpan.FromMilliseconds(delayMs);
        using var client = await StartAsync(
            delay,
            async (_, context) =>
            {
                await Task.Delay(delayMs * 5);
                await context.Response.WriteAsync("only");
            },
            TimeProvider.System);
        using var request = new HttpRequestMessage(new HttpMethod(method), "/");

        using var answer = await client.SendAsync(request);

        Assert.Equal(("only", 1), (await answer.Content.ReadAsStringAsync(), _requests));
    }

    /// <summary>The budget is a fifth of the active requests, and at least three.</summary>
    [Fact]
    public async Task Gets_ThatAllHang_AreHedgedWithinTheBudget()
    {
        var open = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var client = await StartAsync(Soon, async (_, context) =>
        {
            await open.Task;
            await context.Response.WriteAsync("late");
        });

        var answers = Enumerable.Range(0, 10).Select(_ => client.GetStringAsync("/")).ToList();
        await HedgeAsync(first: 10, hedged: 3);
        Assert.Equal(7, _web.Metrics.Retries.Refused(Api).Value);
        open.SetResult();

        Assert.All(await Task.WhenAll(answers), a => Assert.Equal("late", a));
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var running in Enumerable.Reverse(_running))
        {
            await running.DisposeAsync();
        }

        _certs.Dispose();
    }

    private async Task HangAsync(HttpContext context)
    {
        context.RequestAborted.Register(() => _gone.TrySetResult());
        await _gone.Task;
    }

    /// <summary>Lets the delay pass once so many requests have arrived, and waits until each of them was hedged or refused to be.</summary>
    private async Task HedgeAsync(int first, int hedged)
    {
        await Eventually.HoldsAsync("the first requests arrive", () => Task.FromResult(Volatile.Read(ref _requests) == first));
        var retries = _web.Metrics.Retries;
        await _time.FireAsync(Soon, count: first);
        await Eventually.TrueAsync(() => retries.Hedged(Api).Value + retries.Refused(Api).Value == first, () => "not all are decided");
        Assert.Equal(hedged, retries.Hedged(Api).Value);
    }

    private async Task<HttpClient> StartAsync(TimeSpan delay, Func<int, HttpContext, Task> answer, TimeProvider? time = null)
    {
        var endpoints = new List<(string, int)>();
        foreach (var id in new[] { "a", "b" })
        {
            var app = await FakeApp.StartAsync(c => answer(Interlocked.Increment(ref _requests), c));
            var sidecar = await Sidecar.ForAppAsync(_certs, "api", app.Port);
            _running.AddRange([app, sidecar]);
            endpoints.Add((id, sidecar.InboundPort));
        }

        _web = await Sidecar.StartAsync(_certs, "web", time: time ?? _time);
        _running.Add(_web);
        var port = await _web.AddUpstreamAsync("api", ServiceProtocol.Http, [.. endpoints]);
        await _web.MustApplyAsync(s => s with
        {
            RouteTables = s.RouteTables.SetItem(
                Api, new RouteTable(Api, [new RouteRule { Shares = [new RouteShare(Api, RouteShare.Whole)], Retry = new RetryPolicy { HedgeDelay = delay } }])),
        });
        return Sidecar.Client(port);
    }
}
