using System.Net;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Core.Tests.Outbound;

/// <summary>Adaptive concurrency between real sidecars, on the caller's manual clock.</summary>
public sealed class AdaptiveConcurrencyTests : IAsyncDisposable
{
    private const string Api = "api.default.dc1";
    private readonly CertFactory _certs = new();
    private readonly ManualTimeProvider _time = new(TimeProvider.System.GetUtcNow());
    private readonly List<IAsyncDisposable> _running = [];
    private readonly TaskCompletionSource _release = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Sidecar _web = null!;
    private int _held;

    private int Active => _web.Engine.Describe().Clusters.Single().Requests;

    [Theory]
    [InlineData(Lane.Fast)]
    [InlineData(Lane.Pipeline)]
    public async Task Burst_AsTheFirstTraffic_IsAnswered(Lane lane)
    {
        using var client = await StartAsync(lane);

        var burst = await HoldAsync(client, calls: 300);
        _release.SetResult();

        Assert.All(await Task.WhenAll(burst), response => Assert.Equal(HttpStatusCode.OK, response.StatusCode));
    }

    [Theory]
    [InlineData(Lane.Fast)]
    [InlineData(Lane.Pipeline)]
    public async Task Calls_AfterClientsKeptGivingUp_AreLimitedUntilTheOverloadEnds(Lane lane)
    {
        using var client = await StartAsync(lane);
        await TimeOutUntilLimitedAsync(client);

        var admitted = await HoldAsync(client, calls: 1);
        using var refused = await client.GetAsync("/");
        _time.Advance(TimeSpan.FromSeconds(6));
        var burst = await HoldAsync(client, calls: 30);
        _release.SetResult();

        Assert.Equal(HttpStatusCode.ServiceUnavailable, refused.StatusCode);
        Assert.Equal("UO", Assert.Single(refused.Headers.GetValues("x-konsul-response-flags")));
        Assert.Equal(1, _web.Metrics.Upstreams.For(Api).Overflows.Value);
        Assert.All(await Task.WhenAll([.. admitted, .. burst]), response => Assert.Equal(HttpStatusCode.OK, response.StatusCode));
    }

    [Theory]
    [InlineData(Lane.Fast)]
    [InlineData(Lane.Pipeline)]
    public async Task Streams_UnderALimit_HoldNoSlots(Lane lane)
    {
        using var client = await StartAsync(lane);
        await TimeOutUntilLimitedAsync(client);

        List<HttpResponseMessage> streams = [];
        for (var i = 0; i < 10; i++)
        {
            streams.Add(await client.GetAsync("/stream", HttpCompletionOption.ResponseHeadersRead));
        }

        Assert.All(streams, stream => Assert.Equal(HttpStatusCode.OK, stream.StatusCode));
        streams.ForEach(stream => stream.Dispose());
    }

    public async ValueTask DisposeAsync()
    {
        _release.TrySetResult();
        foreach (var running in Enumerable.Reverse(_running))
        {
            await running.DisposeAsync();
        }

        _certs.Dispose();
    }

    /// <summary>Three windows of 20 calls that their clients cancel.</summary>
    private async Task TimeOutUntilLimitedAsync(HttpClient client)
    {
        for (var window = 0; window < 3; window++)
        {
            using var patience = new CancellationTokenSource();
            var calls = await HoldAsync(client, calls: 20, patience.Token);
            _time.Advance(TimeSpan.FromSeconds(2));
            await patience.CancelAsync();
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Task.WhenAll(calls));
            await Eventually.TrueAsync(() => Active == 0, () => Active);
        }
    }

    /// <summary>Sends calls, and waits until the app has all of them.</summary>
    private async Task<Task<HttpResponseMessage>[]> HoldAsync(HttpClient client, int calls, CancellationToken cancel = default)
    {
        var expected = Volatile.Read(ref _held) + calls;
        Task<HttpResponseMessage>[] responses = [.. Enumerable.Range(0, calls).Select(_ => client.GetAsync("/", cancel))];
        await Eventually.TrueAsync(() => Volatile.Read(ref _held) == expected, () => $"{_held} of {expected}");
        return responses;
    }

    private async Task ServeAsync(HttpContext context)
    {
        if (context.Request.Path == "/stream")
        {
            await context.Response.WriteAsync("data: first\n\n");
        }

        Interlocked.Increment(ref _held);
        await _release.Task;
    }

    private async Task<HttpClient> StartAsync(Lane lane)
    {
        var app = await FakeApp.StartAsync(ServeAsync);
        var api = await Sidecar.ForAppAsync(_certs, "api", app.Port);
        _web = await Sidecar.StartAsync(_certs, "web", Sidecar.LongTimeouts with { FastestLane = lane }, time: _time);
        _running.AddRange([app, api, _web]);
        var port = await _web.AddUpstreamAsync("api", ServiceProtocol.Http, ("a", api.InboundPort));
        var limits = new CircuitLimits { AdaptiveConcurrency = true };
        await _web.MustApplyAsync(s => s with { Clusters = s.Clusters.SetItem(Api, s.Clusters[Api] with { Limits = limits }) });
        return Sidecar.Client(port);
    }
}
