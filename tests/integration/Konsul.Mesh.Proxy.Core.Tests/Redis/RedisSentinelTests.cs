using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;
using StackExchange.Redis;

namespace Konsul.Mesh.Proxy.Core.Tests.Redis;

/// <summary>A real Sentinel in front of a real primary and replica.</summary>
public sealed class RedisSentinelTests : IAsyncDisposable
{
    private static readonly RateLimitRule Two =
        new() { Name = "two", Limit = 2, Window = TimeSpan.FromHours(1), Mode = "exact", OnBackendFailure = "closed" };

    private readonly RedisClients _clients = new();

    public ValueTask DisposeAsync() => _clients.DisposeAsync();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Failover_AfterACrashOrOnRequest_ContinuesOnTheNewPrimary(bool crashes)
    {
        var primary = await _clients.ServerAsync("--requirepass", "data", "--repl-diskless-sync-delay", "0");
        var replica = await _clients.ServerAsync(
            "--requirepass", "data", "--masterauth", "data", "--replicaof", "127.0.0.1", $"{primary.Port}");
        await replica.Process.WaitForLineAsync("Finished with success");
        var sentinel = await SentinelAsync(primary, "sentinel auth-pass main data");
        var control = await _clients.AdminAsync(sentinel, "$ECHO=,$SUBSCRIBE=");
        var copy = await _clients.AdminAsync(replica, "password=data");
        await control.ExecuteAsync("ACL", RedisClients.DocumentedAcl("konsul-sentinel", "watch"));

        // The first Sentinel in the list is down.
        var down = await SentinelAsync(await _clients.ServerAsync());
        await down.KillAsync();
        var link = await _clients.ConnectAsync(RedisClients.Options(down.Address, sentinel.Address) with
        {
            Password = "data",
            SentinelMaster = "main",
            SentinelUser = "konsul-sentinel",
            SentinelPassword = "watch",
        });
        var limit = _clients.Limit(link, Two);
        Assert.True((await limit.TakeAsync("", 1)).IsPassed);
        await Eventually.HoldsAsync("the bucket is replicated", async () => await HasAsync(copy, "konsul:limit:*"));
        await sentinel.Process.WaitForLineAsync("+slave");

        if (crashes)
        {
            await control.ExecuteAsync("SENTINEL", "SET", "main", "down-after-milliseconds", "1000");
            await primary.KillAsync();
        }
        else
        {
            // Refused until the Sentinel has heard from the replica.
            await Eventually.HoldsAsync("the failover starts", async () =>
                await Record.ExceptionAsync(() => control.ExecuteAsync("SENTINEL", "FAILOVER", "main")) is null);
        }

        await _clients.LoggedAsync($"The Redis primary main is at {replica.Address}.");
        await Eventually.HoldsAsync("writes reach the new primary", async () =>
            (await link.ExecuteAsync("session", "a", (d, key) => d.StringSetAsync(key, "x"))).Succeeded
            && await HasAsync(copy, "konsul:session:*"));

        // One unit is left. Just after an outage a slow response counts as a failure, and may use it up unseen.
        await Eventually.HoldsAsync("the limit is exhausted", async () =>
            await limit.TakeAsync("", 1) is { IsPassed: false, IsUnknown: false });
        Assert.InRange(limit.Series.Allowed.Value, 1, 2);
        Assert.Empty(((RedisResult[])(await control.ExecuteAsync("ACL", "LOG"))!).Select(e => e.ToDictionary()["object"].ToString()));

        // The last known primary stays in use without Sentinels.
        await sentinel.KillAsync();
        await _clients.LoggedAsync($"{sentinel.Address}: connect failed: Connection refused");
        Assert.True(link.IsUp);
    }

    [Fact]
    public async Task Start_SentinelsDisagree_UsesThePrimaryThatMostName()
    {
        var (stale, current) = (await _clients.ServerAsync(), await _clients.ServerAsync());
        var sentinels = new[] { await SentinelAsync(stale), await SentinelAsync(current), await SentinelAsync(current) };

        _clients.Link(Options([.. sentinels.Select(s => s.Address)]));

        await _clients.LoggedAsync($"The Redis primary main is at {current.Address}.");
    }

    [Theory]
    [InlineData("other", "watch", "does not monitor it")]
    [InlineData("main", "wrong", "WRONGPASS")]
    [InlineData("", "watch", "is a Sentinel; set --redis-sentinel-master.")]
    public async Task Start_Misconfigured_LogsWhy(string master, string password, string reason)
    {
        var sentinel = await SentinelAsync(await _clients.ServerAsync(), "requirepass watch");

        var link = _clients.Link(
            Options(sentinel.Address) with { SentinelMaster = master, SentinelPassword = password, Password = password });

        await _clients.LoggedAsync(reason);
        Assert.False(link.IsUp);
    }

    private static RedisOptions Options(params string[] sentinels) => RedisClients.Options(sentinels) with { SentinelMaster = "main" };

    private static async Task<bool> HasAsync(IServer server, string pattern) =>
        (await server.ExecuteAsync(0, "KEYS", [pattern])).Length > 0;

    private async Task<RedisProcess> SentinelAsync(RedisProcess primary, string more = "") => _clients.Own(
        await RedisProcess.StartSentinelAsync($"""
            sentinel monitor main 127.0.0.1 {primary.Port} 1
            sentinel down-after-milliseconds main 120000
            sentinel failover-timeout main 10000
            {more}

            """));
}
