using System.Collections.Immutable;
using System.Net.Sockets;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.RateLimiting;
using Konsul.Mesh.Proxy.Core.Redis;
using Konsul.Mesh.Proxy.Core.Tests.Redis;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Telemetry.Metrics;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Proxy.Core.Tests.RateLimiting;

/// <summary>An edited limit applies at once. Windows are long, so that nothing refills while a test runs.</summary>
public sealed class EditedLimitTests : IDisposable
{
    /// <summary>How the previous release takes one unit.</summary>
    private const string ReleasedScript = """
        local time = redis.call('TIME')
        local now = (time[1] - 1735689600) * 1000000 + time[2]
        local each, burst = tonumber(ARGV[1]), tonumber(ARGV[2])
        local full = math.max(tonumber(redis.call('GET', KEYS[1]) or 0), now)
        if burst - (full - now) / each < 1 - 0.000001 then
            return 0
        end
        full = full + each
        redis.call('SET', KEYS[1], string.format('%.3f', full), 'PX', math.ceil((full - now) / 1000) + 1)
        return 1
        """;

    private static readonly TimeSpan Day = TimeSpan.FromDays(1);
    private readonly ManualTimeProvider _time = new();
    private readonly MetricRegistry _registry;
    private readonly RateLimiter _limiter;

    public EditedLimitTests()
    {
        _registry = new MetricRegistry(_time);
        _limiter = new RateLimiter(null, _time, new MeshMetrics(_registry), NullLogger.Instance);
    }

    public void Dispose() => _registry.Dispose();

    [Theory]
    [InlineData("exact")]
    [InlineData("sliding-log")]
    public async Task Edit_InRedis_CountsUsedUnitsAgainstTheNewLimit(string mode)
    {
        await using var clients = new RedisClients();
        var link = await ConnectAsync(clients);
        var rule = new RateLimitRule { Name = "edited", Limit = 3, Window = Day, Mode = mode };
        Task<int> PassedAsync(RateLimitRule version) => CountAsync(clients.Limit(link, version), 20);

        Assert.Equal(3, await PassedAsync(rule));
        Assert.Equal(0, await PassedAsync(rule with { OnBackendFailure = "closed" }));
        Assert.Equal(7, await PassedAsync(rule with { Limit = 10 }));
        Assert.Equal(5, await PassedAsync(rule with { Limit = 15, Window = 2 * Day }));

        // Lowered, it grants no new burst, and the wait is the new limit's.
        var lowered = clients.Limit(link, rule with { Limit = 2, Window = Day / 24 });
        Assert.InRange((await lowered.TakeAsync("", 1)).Wait, 1, 3600);

        // The proxies that have the other version gain nothing from that.
        Assert.Equal(0, await PassedAsync(rule with { Limit = 15, Window = 2 * Day }));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Raise_ExhaustedLimitToALeasedOne_GrantsUnits(bool byPreviousRelease)
    {
        await using var clients = new RedisClients();
        var link = await ConnectAsync(clients);
        var rule = new RateLimitRule { Name = "edited", Limit = 30, Window = Day };
        Assert.Equal(30, byPreviousRelease ? await CountReleasedAsync(link, rule, 31) : await CountAsync(clients.Limit(link, rule), 31));

        var raised = clients.Limit(link, rule with { Limit = 200, Window = TimeSpan.FromSeconds(1), Mode = "leased" });

        Assert.Equal(LimitMode.Leased, raised.Model.Mode);
        await Eventually.HoldsAsync("requests pass", async () => (await raised.TakeAsync("", 1)).IsPassed);
    }

    [Theory]
    [InlineData(true, 2)]
    [InlineData(true, 5)]
    [InlineData(false, 2)]
    public async Task ChangeOfMode_BetweenAnyTwo_KeepsWhatWasUsed(bool hasRedis, int used)
    {
        await using var clients = new RedisClients();
        var store = hasRedis ? new RedisBudgets(await ConnectAsync(clients), SystemRandom.Instance) : null;
        var limiter = new RateLimiter(store, _time, new MeshMetrics(_registry), NullLogger.Instance);
        string[] modes = ["local", "leased", "exact", "sliding-log"];

        foreach (var (from, to) in modes.SelectMany(_ => modes, (from, to) => (from, to)))
        {
            var rule = new RateLimitRule { Name = $"{from}-to-{to}", Limit = 5, Window = Day, Mode = from };
            Assert.Equal(used, await CountAsync(Publish(rule), used));
            _time.Advance(TimeSpan.FromSeconds(1));

            Assert.Equal((rule.Name, 5 - used), (rule.Name, await CountAsync(Publish(rule with { Mode = to }), 10)));
        }

        LimitState Publish(RateLimitRule rule)
        {
            limiter.Publish(Policies("api", rule));
            return limiter.Services["api"].All.Single();
        }
    }

    [Fact]
    public async Task UnchangedLimit_IsSharedWithThePreviousRelease()
    {
        await using var clients = new RedisClients();
        var link = await ConnectAsync(clients);
        var rule = new RateLimitRule { Name = "edited", Limit = 7, Window = Day, Mode = "exact" };
        var passed = 0;

        for (var i = 0; i < 10; i++)
        {
            passed += await CountAsync(clients.Limit(link, rule), 1) + await CountReleasedAsync(link, rule, 1);
        }

        Assert.Equal(7, passed);
    }

    [Fact]
    public async Task Edit_LocalLimit_CountsUsedUnitsAgainstTheNewLimit()
    {
        var edited = new RateLimitRule { Name = "edited", Limit = 3, Window = Day, Mode = "local" };
        var kept = edited with { Name = "kept" };
        var before = Publish(edited, kept);
        Assert.Equal((3, 3), (await CountAsync(before[0], 20), await CountAsync(before[1], 20)));

        var after = Publish(edited with { Limit = 10 }, kept);

        Assert.Equal((7, 0), (await CountAsync(after[0], 20), await CountAsync(after[1], 20)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Edit_WhileRequestsAndBytesWait_ReleasesThem(bool isRemoved)
    {
        var requests = new RateLimitRule { Name = "requests", Limit = 1, Window = Day, OnLimit = "delay", MaxDelay = 2 * Day };
        var bytes = new RateLimitRule { Name = "bytes", Unit = "bytes", Limit = 1, Window = Day };
        var before = Publish(requests, bytes);
        await before[0].TakeAsync("", 1);
        var request = before[0].TakeAsync("", 1).AsTask();
        var transfer = before[1].PaceAsync("", 100, TestContext.Current.CancellationToken).AsTask();
        Assert.False(request.IsCompleted || transfer.IsCompleted);

        Publish(isRemoved ? [] : [requests with { Limit = 100 }, bytes with { Limit = 100 }]);

        Assert.True((await request.WaitAsync(Eventually.DefaultTimeout)).IsPassed);
        await transfer.WaitAsync(Eventually.DefaultTimeout);
    }

    [Fact]
    public async Task Lower_ByteLimit_ThrottlesOpenConnections()
    {
        using var certs = new CertFactory();
        using var echo = TcpEcho.Start();
        await using var db = await Sidecar.ForAppAsync(certs, "db", echo.Port, ServiceProtocol.Tcp);
        await using var web = await Sidecar.StartAsync(certs, "web");
        var rule = new RateLimitRule { Name = "bytes", Unit = "bytes", Limit = 1_000_000_000, Window = TimeSpan.FromSeconds(1) };
        await db.MustApplyAsync(s => s with { RateLimits = Policies("db", rule) });
        using var client = new TcpClient("127.0.0.1", await web.AddUpstreamAsync("db", ServiceProtocol.Tcp, ("a", db.InboundPort)));
        Assert.Equal("ping", await TcpEcho.RoundTripAsync(client, "ping"));

        await db.MustApplyAsync(s => s with { RateLimits = Policies("db", rule with { Limit = 2, Window = Day }) });
        await client.GetStream().WriteAsync("ping"u8.ToArray());

        var series = db.Metrics.RateLimits.For("db", rule.Name);
        await Eventually.TrueAsync(() => series.Delayed.Value > 0, () => series.Allowed.Value);
        await db.MustApplyAsync(s => s with { RateLimits = Policies("db", rule) });
        var echoed = new byte[4];
        await client.GetStream().ReadExactlyAsync(echoed).AsTask().WaitAsync(Eventually.DefaultTimeout);
        Assert.Equal("ping"u8.ToArray(), echoed);
    }

    private static ImmutableDictionary<string, RateLimitPolicy> Policies(string service, params RateLimitRule[] rules) =>
        ImmutableDictionary<string, RateLimitPolicy>.Empty.Add(service, new RateLimitPolicy { Limits = [.. rules] });

    private static async Task<RedisLink> ConnectAsync(RedisClients clients) =>
        await clients.ConnectAsync(RedisClients.Options((await clients.ServerAsync()).Address));

    private static async Task<int> CountAsync(LimitState limit, int requests)
    {
        var passed = 0;
        for (var i = 0; i < requests; i++)
        {
            passed += (await limit.TakeAsync("", 1)).IsPassed ? 1 : 0;
        }

        return passed;
    }

    private static async Task<int> CountReleasedAsync(RedisLink link, RateLimitRule rule, int requests)
    {
        var passed = 0;
        for (var i = 0; i < requests; i++)
        {
            var (succeeded, result) = await link.ExecuteAsync("limit", $"api:{rule.Name}:", (d, key) =>
                d.ScriptEvaluateAsync(ReleasedScript, [key], [rule.Window.TotalMicroseconds / rule.Limit, rule.Limit]));
            Assert.True(succeeded);
            passed += (int)result!;
        }

        return passed;
    }

    private List<LimitState> Publish(params RateLimitRule[] rules)
    {
        _limiter.Publish(Policies("api", rules));
        return [.. _limiter.Services["api"].All];
    }
}
