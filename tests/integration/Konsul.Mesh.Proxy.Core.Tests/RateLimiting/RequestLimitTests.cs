using System.Collections.Immutable;
using System.Net;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;

namespace Konsul.Mesh.Proxy.Core.Tests.RateLimiting;

/// <summary>Rate limits as callers see them. The refill clock is frozen.</summary>
public sealed class RequestLimitTests : IAsyncLifetime
{
    private readonly CertFactory _certs = new();
    private readonly ManualTimeProvider _time = new(TimeProvider.System.GetUtcNow());
    private FakeApp _app = null!;
    private Sidecar _api = null!;
    private Sidecar _web = null!;
    private HttpClient _client = null!;

    public async ValueTask InitializeAsync()
    {
        _app = await FakeApp.SayingAsync("hello");
        _api = await Sidecar.ForAppAsync(_certs, "api", _app.Port, ServiceProtocol.Http, time: _time);
        _web = await Sidecar.StartAsync(_certs, "web", Sidecar.LongTimeouts with { ConnectionsPerPeer = 1 });
        _client = Sidecar.Client(await _web.AddUpstreamAsync("api", ServiceProtocol.Http, ("a", _api.InboundPort)));
    }

    public async ValueTask DisposeAsync()
    {
        _client.Dispose();
        await _web.DisposeAsync();
        await _api.DisposeAsync();
        await _app.DisposeAsync();
        _certs.Dispose();
    }

    [Fact]
    public async Task Request_OverTheLimit_Gets429WithRetryAfter()
    {
        await LimitAsync(new RateLimitRule { Name = "all", Limit = 3, Window = TimeSpan.FromHours(1) });

        var statuses = await StatusesAsync(5, "/");
        using var refused = await _client.GetAsync("/");

        Assert.Equal([200, 200, 200, 429, 429], statuses);
        Assert.Equal("too many requests: limit all of api (RL)\n", await refused.Content.ReadAsStringAsync());
        Assert.InRange(refused.Headers.RetryAfter!.Delta!.Value.TotalSeconds, 1190, 1200);
        Assert.Equal(("3", "0", "3;w=3600"), (One(refused, "RateLimit-Limit"), One(refused, "RateLimit-Remaining"), One(refused, "RateLimit-Policy")));
        Assert.Equal(3, _api.Metrics.RateLimits.For("api", "all").Allowed.Value);
        Assert.Equal(3, _api.Metrics.RateLimits.For("api", "all").Limited.Value);
        Assert.Equal(6, _api.Metrics.RateLimits.For("api", "all").Duration.Count);

        // There is no Redis to share the budget in, and the metrics say so.
        Assert.Equal(6, _api.Metrics.RateLimits.For("api", "all").WithoutStore.Value);
    }

    [Fact]
    public async Task Request_OfGrpcOverTheLimit_GetsResourceExhausted()
    {
        await LimitAsync(new RateLimitRule { Name = "all", Limit = 1, Window = TimeSpan.FromHours(1), Weight = 1 });
        await StatusesAsync(1, "/");
        using var request = new HttpRequestMessage(HttpMethod.Post, "/a.B/C") { Content = new ByteArrayContent([]) };
        request.Content.Headers.ContentType = new("application/grpc");

        using var answer = await _client.SendAsync(request);

        Assert.Equal(HttpStatusCode.OK, answer.StatusCode);
        Assert.Equal("8", One(answer, "grpc-status"));
    }

    [Fact]
    public async Task Request_OfAnotherPathMethodOrKey_HasItsOwnBudgetOrNone()
    {
        await LimitAsync(new RateLimitRule
        {
            Name = "keyed",
            Limit = 1,
            Window = TimeSpan.FromHours(1),
            Key = ["header:x-key", "path"],
            Match = new RateLimitMatch { PathPrefix = "/limited" },
        });

        Assert.Equal([200, 200], await StatusesAsync(2, "/free"));
        Assert.Equal([200, 429], await StatusesAsync(2, "/limited/a"));
        Assert.Equal([200, 429], await StatusesAsync(2, "/limited/b"));
        _client.DefaultRequestHeaders.Add("x-key", "other");
        Assert.Equal([200, 429], await StatusesAsync(2, "/limited/b"));
        Assert.Equal([429], await StatusesAsync(1, "/x/../limited/./b"));
    }

    [Theory]
    [InlineData("client-ip", "2001:db8:0:1::2", 200)]
    [InlineData("client-ip/64", "2001:db8:0:1::2", 429)]
    [InlineData("client-ip/64", "2001:db8:0:2::1", 200)]
    [InlineData("client-ip/56", "2001:db8:0:2::1", 429)]
    public async Task Request_ByClientWithAPrefix_CountsItsNetwork(string key, string second, int status)
    {
        await LimitAsync(new RateLimitRule { Name = "each", Limit = 1, Window = TimeSpan.FromHours(1), Key = [key] });

        Assert.Equal((200, status), (await FromAsync("2001:db8:0:1::1"), await FromAsync(second)));
        Assert.Equal((200, 200), (await FromAsync("10.0.0.1"), await FromAsync("10.0.0.2")));

        async Task<int> FromAsync(string client)
        {
            _client.DefaultRequestHeaders.Remove("x-forwarded-for");
            _client.DefaultRequestHeaders.Add("x-forwarded-for", client);
            return (await StatusesAsync(1, "/")).Single();
        }
    }

    [Fact]
    public async Task Request_ByClient_UsesTheAddressFromTheLastProxy()
    {
        await LimitAsync(new RateLimitRule { Name = "each", Limit = 1, Window = TimeSpan.FromHours(1), Key = ["client-ip"] });

        Assert.Equal([200, 429], await StatusesAsync(2, "/"));
        _client.DefaultRequestHeaders.Add("x-forwarded-for", "10.0.0.1, 10.0.0.2");
        Assert.Equal([200, 429], await StatusesAsync(2, "/"));
        _client.DefaultRequestHeaders.Remove("x-forwarded-for");
        _client.DefaultRequestHeaders.Add("x-forwarded-for", "10.9.9.9, 10.0.0.2");
        Assert.Equal([429], await StatusesAsync(1, "/"));
    }

    [Theory]
    [InlineData("edge", 200)]
    [InlineData("another", 429)]
    public async Task Request_ByClientBehindATrustedBalancer_CountsTheClientIfTheCallerIsAGateway(string gateway, int secondClient)
    {
        var rule = new RateLimitRule { Name = "each", Limit = 1, Window = TimeSpan.FromHours(1), Key = ["client-ip"] };
        await PolicyAsync(new RateLimitPolicy { Limits = [rule], Gateways = [gateway] });
        var options = Sidecar.LongTimeouts with { TrustedProxies = [IPNetwork.Parse("127.0.0.0/8")] };
        await using var edge = await Sidecar.StartAsync(_certs, "edge", options);
        await edge.AddUpstreamAsync("api", ServiceProtocol.Http, ("a", _api.InboundPort));
        using var balancer = Sidecar.Client(await edge.AddIngressAsync(usesTls: false));

        Assert.Equal((200, 429), (await FromAsync("192.0.2.1"), await FromAsync("192.0.2.1")));
        Assert.Equal(429, await FromAsync("198.51.100.9, 192.0.2.1"));
        Assert.Equal(secondClient, await FromAsync("192.0.2.7, 127.0.0.3"));

        async Task<int> FromAsync(string forwardedFor)
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, "/") { Headers = { { "x-forwarded-for", forwardedFor } } };
            using var response = await balancer.SendAsync(request);
            return (int)response.StatusCode;
        }
    }

    [Theory]
    [InlineData("", 30, 3, 10)]
    [InlineData("exact", 30, 3, 10)]
    [InlineData("local", 30, 3, 30)]
    [InlineData("", 5, 3, 2)]
    [InlineData("", 1, 3, 1)]
    public async Task Limit_WithoutRedis_IsDividedAmongTheInstances(string mode, int limit, int instances, int admitted)
    {
        var rule = new RateLimitRule { Name = "all", Limit = limit, Window = TimeSpan.FromHours(1), Mode = mode };
        await PolicyAsync(new RateLimitPolicy { Limits = [rule], Instances = instances });

        Assert.Equal(admitted, (await StatusesAsync(limit + 1, "/")).Count(status => status == 200));
    }

    [Fact]
    public async Task Request_ThatWeighsMoreThanAnInstancesShare_IsChargedInFull()
    {
        var rule = new RateLimitRule { Name = "all", Limit = 30, Window = TimeSpan.FromSeconds(10), Weight = 30 };
        await PolicyAsync(new RateLimitPolicy { Limits = [rule], Instances = 3 });

        Assert.Equal([200, 429], await StatusesAsync(2, "/"));
        _time.Advance(TimeSpan.FromSeconds(11));
        Assert.Equal([429], await StatusesAsync(1, "/"));
        _time.Advance(TimeSpan.FromSeconds(20));
        Assert.Equal([200], await StatusesAsync(1, "/"));
    }

    [Fact]
    public async Task Request_ByRoute_SharesTheBudgetOfItsRoute()
    {
        var rule = new RateLimitRule { Name = "routes", Limit = 1, Window = TimeSpan.FromHours(1), Key = ["route"] };
        await PolicyAsync(new RateLimitPolicy { Limits = [rule], Routes = [new ServiceRouteHttpMatch { PathPrefix = "/a" }, new ServiceRouteHttpMatch { PathPrefix = "/b" }] });

        var statuses = new List<int>();
        foreach (var path in (string[])["/a/1", "/a/2", "/b/1", "/b/2", "/c", "/d"])
        {
            statuses.AddRange(await StatusesAsync(1, path));
        }

        Assert.Equal([200, 429, 200, 429, 200, 429], statuses);
    }

    [Fact]
    public async Task Request_ThatWeighsMore_TakesMore()
    {
        await LimitAsync(new RateLimitRule { Name = "heavy", Limit = 10, Window = TimeSpan.FromHours(1), WeightHeader = "x-cost" });
        _client.DefaultRequestHeaders.Add("x-cost", "4");

        Assert.Equal([200, 200, 429], await StatusesAsync(3, "/"));
        _client.DefaultRequestHeaders.Remove("x-cost");
        _client.DefaultRequestHeaders.Add("x-cost", "-5");
        Assert.Equal([200, 200, 429], await StatusesAsync(3, "/"));
    }

    [Fact]
    public async Task Request_OverALimitThatDelays_WaitsForItsTurn()
    {
        await LimitAsync(new RateLimitRule { Name = "slow", Limit = 50, Window = TimeSpan.FromSeconds(1), Burst = 1, OnLimit = "delay", MaxDelay = TimeSpan.FromSeconds(30) });

        Assert.Equal([200], await StatusesAsync(1, "/"));

        var next = StatusesAsync(1, "/");
        await _time.FireAsync(TimeSpan.FromMilliseconds(20));

        Assert.Equal([200], await next);
        Assert.Equal(1, _api.Metrics.RateLimits.For("api", "slow").Delayed.Value);
    }

    [Fact]
    public async Task Request_OverALimitThatOnlyLogs_PassesAndIsCounted()
    {
        await LimitAsync(new RateLimitRule { Name = "dry", Limit = 1, Window = TimeSpan.FromHours(1), OnLimit = "log-only" });

        Assert.Equal([200, 200, 200], await StatusesAsync(3, "/"));
        Assert.Equal(2, _api.Metrics.RateLimits.For("api", "dry").Over.Value);
    }

    [Fact]
    public async Task Request_WithInstanceLimits_CountsForTheFirstThatMatches()
    {
        await PolicyAsync(new RateLimitPolicy
        {
            InstanceLimits =
            [
                new RateLimitRule { Name = "path", Limit = 2, Window = TimeSpan.FromHours(1), Mode = "local", Match = new RateLimitMatch { PathPrefix = "/a" } },
                new RateLimitRule { Name = "instance", Limit = 1, Window = TimeSpan.FromHours(1), Mode = "local" },
            ],
        });

        Assert.Equal([200, 200, 429], await StatusesAsync(3, "/a"));
        Assert.Equal([200, 429], await StatusesAsync(2, "/b"));
    }

    [Fact]
    public async Task Snapshot_WithAnotherNumberOfInstances_KeepsWhatWasCounted()
    {
        var rule = new RateLimitRule { Name = "all", Limit = 2, Window = TimeSpan.FromHours(1) };
        await LimitAsync(rule);
        await StatusesAsync(2, "/");

        await PolicyAsync(new RateLimitPolicy { Limits = [rule with { Key = [] }], Instances = 5 });
        Assert.Equal([429], await StatusesAsync(1, "/"));
        await LimitAsync(rule with { Limit = 4 });
        Assert.Equal([200], await StatusesAsync(1, "/"));
        await _api.MustApplyAsync(s => s with { RateLimits = s.RateLimits.Clear() });
        Assert.Equal([200, 200, 200, 200, 200], await StatusesAsync(5, "/"));
    }

    private static string One(HttpResponseMessage answer, string header) => answer.Headers.GetValues(header).Single();

    private Task LimitAsync(RateLimitRule rule) => PolicyAsync(new RateLimitPolicy { Limits = [rule] });

    private Task PolicyAsync(RateLimitPolicy policy) =>
        _api.MustApplyAsync(s => s with { RateLimits = ImmutableDictionary<string, RateLimitPolicy>.Empty.Add("api", policy) });

    private async Task<List<int>> StatusesAsync(int count, string path)
    {
        var statuses = new List<int>();
        for (var i = 0; i < count; i++)
        {
            using var answer = await _client.GetAsync(path);
            statuses.Add((int)answer.StatusCode);
        }

        return statuses;
    }
}
