using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Net;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace Konsul.Mesh.Proxy.Core.Tests.RateLimiting;

/// <summary>A caller's active health check of a service that admits five requests a day.</summary>
public sealed class ProbeLimitTests : IAsyncDisposable
{
    private const string Cluster = "api.default.dc1";
    private const string GrpcCheck = "/grpc.health.v1.Health/Check";

    private readonly CertFactory _certs = new();
    private readonly DisposalStack _owned = new();
    private readonly ConcurrentQueue<string> _paths = new();
    private readonly ManualTimeProvider _apiTime = new(TimeProvider.System.GetUtcNow());
    private volatile int _healthStatus = 200;
    private Sidecar _web = null!;
    private Sidecar _api = null!;
    private HttpClient _client = null!;

    private string Health => _web.Engine.Describe().Clusters.Single().Endpoints[0].Health;

    public async ValueTask DisposeAsync()
    {
        _client.Dispose();
        await _owned.DisposeAsync();
        _certs.Dispose();
    }

    [Theory]
    [InlineData(HealthCheckKind.Http)]
    [InlineData(HealthCheckKind.Grpc)]
    public async Task Probes_SpendNothing_AndStillFollowTheApp(HealthCheckKind kind)
    {
        await StartAsync(kind);
        await ProbeAsync(kind, "/health");
        await UntilAsync("the app has had more probes than the limit allows", () => _paths.Count > 6);

        Assert.Equal([200, 200, 200, 200, 200, 429], await StatusesAsync(6));

        _healthStatus = 500;
        await UntilAsync("it is unhealthy", () => Health == "unhealthy");
        _healthStatus = 200;
        await UntilAsync("it is healthy although the limit is exhausted", () => Health == "ok");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Probe_GetsA429FromTheApp_TheInstanceStaysHealthy(bool hasLimit)
    {
        await StartAsync(HealthCheckKind.Http, hasLimit);
        _healthStatus = 429;
        await ProbeAsync(HealthCheckKind.Http, "/health");

        await UntilAsync("the app has refused many probes", () => _paths.Count > 6);

        Assert.Equal("ok", Health);
    }

    [Fact]
    public async Task App_PosesAsAProbe_IsLimitedAsUsual()
    {
        await StartAsync(HealthCheckKind.Http);
        _client.DefaultRequestHeaders.Add(HeaderRules.Probe, "http");

        Assert.Equal([200, 200, 200, 200, 200, 429], await StatusesAsync(6));
        Assert.Equal(5, _paths.Count);
    }

    [Fact]
    public async Task Caller_ProbesOften_TheAppIsAskedOnceASecond()
    {
        await StartAsync(HealthCheckKind.Http);
        await ProbeAsync(HealthCheckKind.Http, "/health");

        await Eventually.TrueAsync(() => Enum.GetValues<Lane>().Sum(_api.RequestsIn) >= 10, () => "fewer than ten probes have ended");

        Assert.Equal(["/health"], _paths);
    }

    [Fact]
    public async Task Caller_ProbesOneTargetAfterAnother_PaysForEachButTheFirst()
    {
        await StartAsync(HealthCheckKind.Http);
        for (var target = 0; target < 6; target++)
        {
            await ProbeAsync(HealthCheckKind.Http, $"/health/{target}");
            await Eventually.TrueAsync(() => _paths.Contains($"/health/{target}"), () => string.Join(' ', _paths));
        }

        await ProbeAsync(HealthCheckKind.Http, "/health/more");

        var series = _api.Metrics.RateLimits.For("api", "few");
        await Eventually.TrueAsync(() => series.Limited.Value > 5, () => $"{series.Limited.Value} were limited");
        Assert.DoesNotContain("/health/more", _paths);
        Assert.Equal("ok", Health);
    }

    private async Task StartAsync(HealthCheckKind kind, bool hasLimit = true)
    {
        var isGrpc = kind == HealthCheckKind.Grpc;
        var protocol = isGrpc ? ServiceProtocol.Grpc : ServiceProtocol.Http;
        var app = _owned.Keep(await FakeApp.StartAsync(RespondAsync, isGrpc ? HttpProtocols.Http2 : HttpProtocols.Http1));
        _api = _owned.Keep(await Sidecar.ForAppAsync(_certs, "api", app.Port, protocol, time: _apiTime));
        var policy = new RateLimitPolicy { Limits = [new RateLimitRule { Name = "few", Limit = 5, Window = TimeSpan.FromDays(1) }] };
        var limits = ImmutableDictionary<string, RateLimitPolicy>.Empty;
        await _api.MustApplyAsync(s => s with { RateLimits = hasLimit ? limits.Add("api", policy) : limits });
        _web = _owned.Keep(await Sidecar.StartAsync(_certs, "web"));
        _client = Sidecar.Client(await _web.AddUpstreamAsync("api", ServiceProtocol.Http, ("a", _api.InboundPort)));
    }

    private Task ProbeAsync(HealthCheckKind kind, string target)
    {
        var interval = TimeSpan.FromMilliseconds(20);
        var check = new ActiveHealthCheck { Kind = kind, Target = target, Interval = interval, Timeout = Eventually.DefaultTimeout };
        return _web.MustApplyAsync(s => s with
        {
            Clusters = s.Clusters.SetItem(Cluster, s.Clusters[Cluster] with { HealthCheck = check }),
        });
    }

    private Task UntilAsync(string what, Func<bool> condition) => _apiTime.AdvanceUntilAsync(what, TimeSpan.FromSeconds(1), condition);

    private async Task<List<int>> StatusesAsync(int count)
    {
        var statuses = new List<int>();
        for (var i = 0; i < count; i++)
        {
            using var response = await _client.GetAsync("/");
            statuses.Add((int)response.StatusCode);
        }

        return statuses;
    }

    private async Task RespondAsync(HttpContext http)
    {
        _paths.Enqueue(http.Request.Path);
        if (http.Request.Path == GrpcCheck)
        {
            http.Response.ContentType = "application/grpc";
            http.Response.AppendTrailer("grpc-status", "0");
            await http.Response.Body.WriteAsync(new byte[] { 0, 0, 0, 0, 2, 8, (byte)(_healthStatus == 200 ? 1 : 2) });
        }
        else
        {
            http.Response.StatusCode = http.Request.Path == "/" ? (int)HttpStatusCode.OK : _healthStatus;
        }
    }
}
