using System.Collections.Immutable;
using System.Net;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Proxy.Core.Tests.Redis;

/// <summary>A Redis that responds, but cannot keep a limit or is slow to find.</summary>
public sealed class RedisSuitabilityTests : IAsyncDisposable
{
    private readonly RedisClients _clients = new();
    private readonly CertFactory _certs = new();

    public async ValueTask DisposeAsync()
    {
        await _clients.DisposeAsync();
        _certs.Dispose();
    }

    [Theory]
    [InlineData("exact", "-@scripting")]
    [InlineData("exact", "-time")]
    [InlineData("sliding-log", "-zadd")]
    public async Task Server_RefusesWhatALimitRuns_IsDownBeforeAnyRequest_UntilItAllowsIt(string mode, string denial)
    {
        var server = await _clients.ServerAsync();
        var admin = await _clients.AdminAsync(server);
        await admin.ExecuteAsync("ACL", "SETUSER", "default", denial);
        var api = await StartAsync(RedisClients.Options(server.Address));

        await LimitAsync(api, mode);

        await UntilAsync(api, "down");
        Assert.Equal(SettingError.Redis, Assert.Single(api.Engine.FindSettingErrors()).Kind);
        Assert.Contains("konsul_proxy_redis_up_ratio 0", api.MetricLines("konsul_proxy_redis_up_ratio"));
        await admin.ExecuteAsync("ACL", "SETUSER", "default", "+@all");
        await UntilAsync(api, "up");
    }

    [Theory]
    [InlineData("volatile-lru", "100mb", true)]
    [InlineData("allkeys-lfu", "100mb", true)]
    [InlineData("allkeys-lfu", "0", false)]
    [InlineData("noeviction", "100mb", false)]
    public async Task Server_ThatMayEvict_DrawsAWarning(string policy, string memory, bool warns)
    {
        var server = await _clients.ServerAsync("--maxmemory-policy", policy, "--maxmemory", memory);
        var admin = await _clients.AdminAsync(server);
        await admin.ExecuteAsync("ACL", [.. RedisClients.DocumentedAcl("konsul", "secret")]);
        var api = await StartAsync(RedisClients.Options(server.Address) with { User = "konsul", Password = "secret" });

        await LimitAsync(api, "sliding-log");

        await Eventually.HoldsAsync("the probe's script has run", async () => (await admin.InfoRawAsync("commandstats"))!.Contains("zadd"));
        await Eventually.TrueAsync(
            () => api.Engine.FindSettingErrors().Select(error => error.Kind).SequenceEqual(warns ? [SettingError.RedisEviction] : []),
            () => string.Join('\n', api.Engine.FindSettingErrors()));
    }

    [Fact]
    public async Task Name_TakesLongerToResolveThanAnAttemptLasts_IsReached()
    {
        var server = await _clients.ServerAsync();

        // The client's own lookup of this name fails without a query, because its label is too long.
        var link = _clients.Link(new RedisOptions
        {
            Addresses = [$"{new string('r', 64)}:{server.Port}"],
            Resolve = async _ =>
            {
                await Task.Delay(TimeSpan.FromSeconds(1), TimeProvider.System);
                return [IPAddress.IPv6Loopback, IPAddress.Loopback];
            },
        });

        await Eventually.TrueAsync(() => link.IsUp, () => _clients.Log);
    }

    private static Task UntilAsync(Sidecar api, string state) =>
        Eventually.TrueAsync(() => api.Engine.RateLimits.Describe().Redis == state, () => $"Redis is not {state}");

    private static Task LimitAsync(Sidecar api, string mode)
    {
        var rule = new RateLimitRule { Name = "few", Limit = 10, Window = TimeSpan.FromDays(1), Mode = mode, OnBackendFailure = "open" };
        var limits = ImmutableDictionary<string, RateLimitPolicy>.Empty.Add("api", new RateLimitPolicy { Limits = [rule] });
        return api.MustApplyAsync(s => s with { RateLimits = limits });
    }

    /// <summary>Without a shared limit, a plain write is all that it needs.</summary>
    private async Task<Sidecar> StartAsync(RedisOptions redis)
    {
        var api = _clients.Own(await Sidecar.StartAsync(_certs, "api", Sidecar.LongTimeouts with { Redis = redis }));
        await UntilAsync(api, "up");
        return api;
    }
}
