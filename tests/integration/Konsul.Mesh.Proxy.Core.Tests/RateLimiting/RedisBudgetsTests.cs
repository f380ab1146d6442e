using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Net;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.RateLimiting;
using Konsul.Mesh.Proxy.Core.Redis;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Telemetry.Metrics;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.TestKit.Processes;
using Microsoft.Extensions.Logging;
using StackExchange.Redis;

namespace Konsul.Mesh.Proxy.Core.Tests.RateLimiting;

/// <summary>Budgets in a real Redis.</summary>
public sealed class RedisBudgetsTests : IAsyncLifetime, ILogger
{
    private readonly ConcurrentQueue<string> _said = new();
    private readonly MetricRegistry _registry = new(TimeProvider.System);
    private readonly List<RedisLink> _links = [];
    private readonly ManualTimeProvider _time = new();
    private RedisProcess _redis = null!;

    private bool IsUp => _links[^1].IsUp;

    public async ValueTask InitializeAsync()
    {
        Assert.SkipWhen(RedisProcess.Program is null, "redis-server is not installed.");
        _redis = await RedisProcess.StartAsync();
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var link in _links)
        {
            await link.DisposeAsync();
        }

        if (_redis is not null)
        {
            await _redis.DisposeAsync();
        }

        _registry.Dispose();
    }

    [Theory]
    [InlineData("exact")]
    [InlineData("sliding-log")]
    public async Task Take_NinetyAtOnceFromThreeProxies_PassesExactlyThirty(string mode)
    {
        var rule = new RateLimitRule { Name = "few", Limit = 30, Window = TimeSpan.FromMinutes(10), Mode = mode, Key = ["client-ip"] };
        var proxies = new List<LimitState>();
        for (var i = 0; i < 3; i++)
        {
            proxies.Add(Limit(await StoreAsync(), rule));
        }

        for (var round = 0; round < 20; round++)
        {
            var key = $"10.0.0.{round}";
            var verdicts = await Task.WhenAll(Enumerable.Range(0, 90).Select(i => proxies[i % 3].TakeAsync(key, 1).AsTask()));
            Assert.Equal(30, verdicts.Count(v => v.IsPassed));
        }
    }

    [Fact]
    public async Task Take_SlidingLog_KeepsWhatPassedAndNothingElse()
    {
        var rule = new RateLimitRule { Name = "log", Limit = 5, Window = TimeSpan.FromMinutes(10), Mode = "sliding-log" };
        var limit = Limit(await StoreAsync(), rule);
        for (var i = 0; i < 20; i++)
        {
            await limit.TakeAsync("", 1);
        }

        var database = await DatabaseAsync();
        var key = await KeyAsync();
        Assert.Equal(5, await database.SortedSetLengthAsync(key));
        Assert.InRange((await database.KeyTimeToLiveAsync(key))!.Value.TotalMinutes, 9, 10.01);
        var verdict = await limit.TakeAsync("", 1);
        Assert.InRange(verdict.Wait, 500, 600);
    }

    [Fact]
    public async Task Take_Leased_IsTakenOffTheBudgetWhenItIsGiven()
    {
        var store = await StoreAsync();
        var budget = new Budget(100, 50);

        var first = await store.TakeAsync(new BudgetRequest("lease", LimitMode.Leased, budget, 1, 1, 20));
        var rest = await store.TakeAsync(new BudgetRequest("lease", LimitMode.Leased, budget, 1, 1, 1000));

        Assert.Equal(20, first!.Value.Units);
        Assert.InRange(rest!.Value.Units, 30, 50);
    }

    /// <summary>Regression: a value rounded to zero failed the script, which made Redis look unreachable for all limits.</summary>
    [Fact]
    public async Task Take_OfAVeryLargeLimit_Passes()
    {
        var store = await StoreAsync();
        var limit = Limit(store, new RateLimitRule { Name = "huge", Limit = long.MaxValue, Window = TimeSpan.FromMilliseconds(1), Mode = "exact" });

        Assert.True((await limit.TakeAsync("", 1)).IsPassed);
        Assert.True(IsUp);
        Assert.Equal(0, limit.Series.WithoutStore.Value);
    }

    [Fact]
    public async Task Take_RedisHangs_MarksItDownAndRecovers()
    {
        var limitOfAnswers = TimeSpan.FromHours(1);
        var store = Store(o => o with { Timeout = limitOfAnswers }, _time);
        await IsUpAgainAsync();
        var limit = Limit(store, new RateLimitRule { Name = "few", Limit = 6, Window = TimeSpan.FromHours(1), Mode = "exact" }, instances: 3);
        _redis.Process.Send(Signal.Stop);

        var first = limit.TakeAsync("", 1).AsTask();
        await _time.AdvanceUntilAsync("nobody waits for Redis any longer", limitOfAnswers, () => first.IsCompleted && !IsUp);
        Assert.True((await first).IsPassed);
        Assert.False(IsUp);
        Assert.True((await limit.TakeAsync("", 1)).IsPassed);
        Assert.False((await limit.TakeAsync("", 1)).IsPassed);
        Assert.Equal(3, limit.Series.WithoutStore.Value);

        _redis.Process.Send(Signal.Continue);
        await IsUpAgainAsync();
        Assert.True((await limit.TakeAsync("", 1)).IsPassed);
    }

    /// <summary>Regression: some calls went through the thread pool only to fail, which is slow on a busy machine.</summary>
    [Theory]
    [InlineData("exact")]
    [InlineData("leased")]
    public async Task Take_WhileRedisIsKnownToHang_ReturnsImmediately(string mode)
    {
        var limitOfAnswers = TimeSpan.FromHours(1);
        var store = Store(o => o with { Timeout = limitOfAnswers }, _time);
        await IsUpAgainAsync();
        var limit = Limit(store, new RateLimitRule { Name = "many", Limit = 1000, Window = TimeSpan.FromSeconds(1), Mode = mode, Key = ["client-ip"] });
        _redis.Process.Send(Signal.Stop);
        var first = limit.TakeAsync("", 1).AsTask();
        await _time.AdvanceUntilAsync("nobody waits for Redis any longer", limitOfAnswers, () => first.IsCompleted && !IsUp);

        var atOnce = Enumerable.Range(0, 100).Count(i => limit.TakeAsync($"10.0.0.{i}", 1).AsTask().IsCompletedSuccessfully);
        _redis.Process.Send(Signal.Continue);
        Assert.Equal(100, atOnce);
    }

    [Fact]
    public async Task Take_RedisIsKilledAndStartsEmpty_GoesOn()
    {
        var store = await StoreAsync();
        var limit = Limit(store, new RateLimitRule { Name = "few", Limit = 2, Window = TimeSpan.FromHours(1), Mode = "exact", OnBackendFailure = "closed" });
        Assert.True((await limit.TakeAsync("", 1)).IsPassed);

        await _redis.KillAsync();
        Assert.True((await limit.TakeAsync("", 1)).IsUnknown);
        await _redis.StartAgainAsync();
        await Eventually.HoldsAsync("Redis is asked again", () => Task.FromResult(IsUp));

        Assert.True((await limit.TakeAsync("", 1)).IsPassed);
        Assert.True((await limit.TakeAsync("", 1)).IsPassed);
    }

    [Fact]
    public async Task Take_ScriptsAreFlushed_SendsThemAgain()
    {
        var store = await StoreAsync();
        var limit = Limit(store, new RateLimitRule { Name = "few", Limit = 2, Window = TimeSpan.FromHours(1), Mode = "exact" });
        Assert.True((await limit.TakeAsync("", 1)).IsPassed);

        await (await DatabaseAsync()).ExecuteAsync("SCRIPT", "FLUSH");

        Assert.True((await limit.TakeAsync("", 1)).IsPassed);
        Assert.False((await limit.TakeAsync("", 1)).IsPassed);
        Assert.True(IsUp);
    }

    [Fact]
    public async Task Take_RedisBecomesAReplicaOrIsFull_CountsAsOutOfReach()
    {
        var store = await StoreAsync();
        var limit = Limit(store, new RateLimitRule { Name = "few", Limit = 100, Window = TimeSpan.FromHours(1), Mode = "exact", OnBackendFailure = "closed" });
        var database = await DatabaseAsync();

        await database.ExecuteAsync("REPLICAOF", "127.0.0.1", FreePorts.Closed);
        Assert.True((await limit.TakeAsync("", 1)).IsUnknown);
        await database.ExecuteAsync("REPLICAOF", "NO", "ONE");
        await Eventually.HoldsAsync("Redis is asked again", () => Task.FromResult(IsUp));

        await database.ExecuteAsync("CONFIG", "SET", "maxmemory", "1");
        Assert.True((await limit.TakeAsync("", 1)).IsUnknown);
        await database.ExecuteAsync("CONFIG", "SET", "maxmemory", "0");
        await Eventually.HoldsAsync("Redis is asked again", () => Task.FromResult(IsUp));
        Assert.True((await limit.TakeAsync("", 1)).IsPassed);
    }

    [Fact]
    public async Task Take_ReplicaIsPromoted_UsesTheNewPrimary()
    {
        await using var replica = await RedisProcess.StartAsync("--replicaof", "127.0.0.1", $"{_redis.Port}");
        var store = await StoreAsync(o => o with { Addresses = [_redis.Address, replica.Address] });
        var limit = Limit(store, new RateLimitRule { Name = "few", Limit = 2, Window = TimeSpan.FromHours(1), Mode = "exact", OnBackendFailure = "closed" });
        Assert.True((await limit.TakeAsync("", 1)).IsPassed);
        var database = (await ConnectionMultiplexer.ConnectAsync($"{replica.Address},allowAdmin=true")).GetDatabase();
        await Eventually.HoldsAsync("the replica has it", async () => ((RedisKey[])(await database.ExecuteAsync("KEYS", "konsul:limit:*"))!).Length > 0);

        await _redis.KillAsync();
        Assert.True((await limit.TakeAsync("", 1)).IsUnknown);
        await database.ExecuteAsync("REPLICAOF", "NO", "ONE");
        await Eventually.HoldsAsync("the other one is asked", () => Task.FromResult(IsUp));

        Assert.True((await limit.TakeAsync("", 1)).IsPassed);
        Assert.False((await limit.TakeAsync("", 1)).IsPassed);
    }

    [Fact]
    public async Task Take_InARedisCluster_FindsTheNodeOfEachKey()
    {
        var nodes = new List<RedisProcess>();

        // Set the cluster bus ports explicitly, because the default ones may be in use.
        int[] between = [FreePorts.Next(), FreePorts.Next(), FreePorts.Next()];
        try
        {
            foreach (var port in between)
            {
                nodes.Add(await RedisProcess.StartAsync("--cluster-enabled", "yes", "--cluster-require-full-coverage", "no", "--cluster-port", $"{port}"));
            }

            var databases = new List<IDatabase>();
            foreach (var (i, node) in nodes.Index())
            {
                var database = (await ConnectionMultiplexer.ConnectAsync($"{node.Address},allowAdmin=true")).GetDatabase();
                await database.ExecuteAsync("CLUSTER", "ADDSLOTSRANGE", i * 5461, i == 2 ? 16383 : ((i + 1) * 5461) - 1);
                await database.ExecuteAsync("CLUSTER", "MEET", "127.0.0.1", nodes[0].Port, between[0]);
                databases.Add(database);
            }

            await Eventually.HoldsAsync("the cluster is whole", async () =>
                (await Task.WhenAll(databases.Select(d => d.ExecuteAsync("CLUSTER", "INFO")))).All(i => i.ToString().Contains("cluster_state:ok", StringComparison.Ordinal)));
            var store = await StoreAsync(o => o with { Addresses = [nodes[0].Address] });
            var limit = Limit(
                store, new RateLimitRule { Name = "each", Limit = 1, Window = TimeSpan.FromHours(1), Mode = "exact", Key = ["client-ip"], OnBackendFailure = "closed" });

            await Eventually.HoldsAsync("all nodes are reached", async () =>
            {
                var before = limit.Series.WithoutStore.Value;
                await Task.WhenAll(Enumerable.Range(0, 30).Select(i => limit.TakeAsync($"10.0.1.{i}", 1).AsTask()));
                return IsUp && limit.Series.WithoutStore.Value == before;
            });
            var passed = 0;
            for (var i = 0; i < 60; i++)
            {
                passed += (await limit.TakeAsync($"10.0.0.{i % 30}", 1)).IsPassed ? 1 : 0;
            }

            Assert.True(passed == 30, $"{passed} passed; {string.Join(" | ", _said)}");

            // Regression: one dead node made all nodes unavailable.
            await nodes[2].KillAsync();
            var keys = Enumerable.Range(0, 60).Select(i => $"10.0.2.{i}").ToList();
            var slots = await Task.WhenAll(keys.Select(k => databases[0].ExecuteAsync("CLUSTER", "KEYSLOT", $"konsul:limit:{{api:each:{HashedName.Of(k)}}}")));
            var lost = keys.Where((_, i) => (int)slots[i] >= 2 * 5461).ToList();
            Assert.NotEmpty(lost);
            foreach (var key in keys)
            {
                Assert.Equal((key, lost.Contains(key)), (key, (await limit.TakeAsync(key, 1)).IsUnknown));
            }

            Assert.False(IsUp);
        }
        finally
        {
            foreach (var node in nodes)
            {
                await node.DisposeAsync();
            }
        }
    }

    [Fact]
    public async Task Connect_AsAUserWithAPassword_IsLetIn()
    {
        var database = await DatabaseAsync();
        await database.ExecuteAsync("ACL", "SETUSER", "proxy", "on", ">secret", "~konsul:*", "+@all");
        await database.ExecuteAsync("ACL", "SETUSER", "default", "off");

        await StoreAsync(o => o with { User = "proxy", Password = "secret" });
        Store(o => o with { User = "proxy", Password = "wrong" });
        await _links[^1].Started;

        Assert.False(IsUp);
    }

    [Fact]
    public async Task Reset_GivesTheBudgetBack()
    {
        var store = await StoreAsync();
        var rule = new RateLimitRule { Name = "few", Limit = 1, Window = TimeSpan.FromHours(1), Mode = "exact" };
        Assert.True((await Limit(store, rule).TakeAsync("a", 1)).IsPassed);
        Assert.True((await Limit(store, rule with { Name = "few2" }).TakeAsync("a", 1)).IsPassed);

        await store.ResetAsync("api:few:", [], TestContext.Current.CancellationToken);

        Assert.True((await Limit(store, rule).TakeAsync("a", 1)).IsPassed);
        Assert.False((await Limit(store, rule with { Name = "few2" }).TakeAsync("a", 1)).IsPassed);
    }

    /// <summary>Regression: a new proxy first used its local share, however much the others had consumed.</summary>
    [Fact]
    public async Task Start_WhenTheOthersUsedUpTheBudget_LetsNothingThrough()
    {
        var rule = new RateLimitRule { Name = "few", Limit = 3, Window = TimeSpan.FromHours(1), Mode = "exact" };
        var others = Limit(await StoreAsync(), rule);
        for (var i = 0; i < 3; i++)
        {
            Assert.True((await others.TakeAsync("", 1)).IsPassed);
        }

        using var certs = new CertFactory();
        await using var app = await FakeApp.SayingAsync("hello");
        var options =
            Sidecar.LongTimeouts with { Redis = new RedisOptions { Addresses = [_redis.Address], Timeout = TimeSpan.FromMinutes(1) } };

        // Startup waits one second for Redis. The clock barely advances, so that this suffices.
        var time = new ManualTimeProvider(TimeProvider.System.GetUtcNow());
        var starting = Sidecar.StartAsync(certs, "api", options, time: time);
        await time.AdvanceUntilAsync("the proxy has started", TimeSpan.FromMilliseconds(1), () => starting.IsCompleted);
        await using var api = await starting;
        await api.MustApplyAsync(s => s with
        {
            Inbound = new InboundListener { Address = "127.0.0.1", Port = 0, Protocol = ServiceProtocol.Http, LocalAddress = "127.0.0.1", LocalPort = app.Port },
            Intentions = Sidecar.Policy("api", IntentionAction.Allow),
            RateLimits = ImmutableDictionary<string, RateLimitPolicy>.Empty.Add("api", new RateLimitPolicy { Limits = [rule] }),
        });
        await using var web = await Sidecar.StartAsync(certs, "web");
        using var client = Sidecar.Client(await web.AddUpstreamAsync("api", ServiceProtocol.Http, ("a", api.InboundPort)));

        Assert.Equal(HttpStatusCode.TooManyRequests, (await client.GetAsync("/")).StatusCode);
    }

    [Fact]
    public async Task Start_WithoutRedis_ContinuesAndLogsIt()
    {
        await _redis.KillAsync();
        Store(null);

        await _links[^1].Started;

        Assert.Contains(_said, s => s.Contains("rate limits and sessions run without it until it responds", StringComparison.Ordinal));
    }

    /// <summary>The reason was "InternalFailure on [1]:SETEX".</summary>
    [Fact]
    [Trait("Suite", "long")]
    public async Task Start_DatabaseUnsupportedByACluster_LogsTheCause()
    {
        await using var node = await RedisProcess.StartAsync(
            "--cluster-enabled", "yes", "--cluster-port", $"{FreePorts.Next()}", "--cluster-announce-ip", "127.0.0.1");
        await using (var connection = await ConnectionMultiplexer.ConnectAsync($"{node.Address},allowAdmin=true"))
        {
            await connection.GetDatabase().ExecuteAsync("CLUSTER", "ADDSLOTSRANGE", "0", "16383");
        }

        Store(o => o with { Addresses = [node.Address], Database = 1 }, _time);
        await _time.AdvanceUntilAsync("the start is over", TimeSpan.FromMilliseconds(5), () => _links[^1].Started.IsCompleted);

        Assert.Contains(_said, s => s.Contains("Multiple databases are not supported", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Take_InAnotherDatabase_IsAnotherBudget()
    {
        var rule = new RateLimitRule { Name = "few", Limit = 1, Window = TimeSpan.FromHours(1), Mode = "exact" };
        Assert.True((await Limit(await StoreAsync(), rule).TakeAsync("a", 1)).IsPassed);

        Assert.True((await Limit(await StoreAsync(o => o with { Database = 3 }), rule).TakeAsync("a", 1)).IsPassed);
    }

    IDisposable? ILogger.BeginScope<TState>(TState state) => null;

    bool ILogger.IsEnabled(LogLevel logLevel) => true;

    void ILogger.Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
        _said.Enqueue(formatter(state, exception));

    private async Task<IDatabase> DatabaseAsync() => (await ConnectionMultiplexer.ConnectAsync($"{_redis.Address},allowAdmin=true")).GetDatabase();

    private async Task<RedisKey> KeyAsync()
    {
        var keys = (RedisKey[])(await (await DatabaseAsync()).ExecuteAsync("KEYS", "konsul:limit:{api:*"))!;
        return Assert.Single(keys);
    }

    private async Task<RedisBudgets> StoreAsync(Func<RedisOptions, RedisOptions>? change = null)
    {
        var store = Store(change);
        await Eventually.HoldsAsync("Redis is reached", () => Task.FromResult(IsUp));
        return store;
    }

    /// <summary>The link probes periodically, on the manual clock.</summary>
    private Task IsUpAgainAsync() =>
        _time.AdvanceUntilAsync("Redis is asked again", TimeSpan.FromMilliseconds(100), () => IsUp);

    private RedisBudgets Store(Func<RedisOptions, RedisOptions>? change, TimeProvider? time = null)
    {
        // A busy machine must not look like a Redis that hangs.
        var options = new RedisOptions { Addresses = [_redis.Address], Timeout = TimeSpan.FromMinutes(1) };
        var link = new RedisLink(change?.Invoke(options) ?? options, time ?? TimeProvider.System, SystemRandom.Instance, new MeshMetrics(_registry).Redis, this);
        _links.Add(link);
        return new RedisBudgets(link, SystemRandom.Instance);
    }

    private LimitState Limit(IBudgetStore store, RateLimitRule rule, int instances = 1) => new(
        new LimitModel("api", rule, new RateLimitPolicy { Limits = [rule], Instances = instances }, new ClientAddress(0)),
        store, TimeProvider.System, new MeshMetrics(_registry).RateLimits.For("api", rule.Name));
}
