using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.ClientState;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Redis;

namespace Konsul.Mesh.Proxy.Core.RateLimiting;

/// <summary>An engine's rate limits, and the connection to Redis through which proxies share their budgets.</summary>
public sealed class RateLimitModule
{
    private const int MaxKeysShown = 20;

    private readonly RedisBudgets? _budgets;

    internal RateLimitModule(EngineContext context)
    {
        if (context.Options.Redis is { } redis)
        {
            Redis = new RedisLink(redis, context.Time, context.Random, context.Metrics.Redis, context.Log);
            _budgets = new RedisBudgets(Redis, context.Random);
        }

        var room = StateRoom.Of(context.Options.Buffers);
        Limiter = new RateLimiter(_budgets, context.Time, context.Metrics, context.Log, context.Options.TrustedHops, room)
        {
            Spelling = context.Options.Spelling,
        };
    }

    /// <summary>Null without Redis. <c>Error</c> is empty while it is usable.</summary>
    public (string Address, string Error, TimeSpan Latency)? RedisStatus =>
        Redis is null ? null : (Redis.Addresses, Redis.Error, Redis.LastLatency);

    internal RateLimiter Limiter { get; }

    private IEnumerable<LimitMode> Modes => Limiter.Services.Values.SelectMany(service => service.All).Select(limit => limit.Model.Mode);

    /// <summary>Null without Redis. An ingress gateway keeps its sessions there too.</summary>
    internal RedisLink? Redis { get; }

    /// <summary>Completes when the first attempt to reach Redis is over.</summary>
    internal Task Started => Redis?.Started ?? Task.CompletedTask;

    public LimitsDescription Describe()
    {
        var redis = Redis switch
        {
            null => "none",
            { IsUp: true } => "up",
            _ => "down",
        };
        var milliseconds = Math.Round(Redis?.LastLatency.TotalMilliseconds ?? 0, 3);
        var limits = Limiter.Services.OrderBy(service => service.Key, StringComparer.Ordinal).SelectMany(service => service.Value.All);
        return new LimitsDescription(redis, milliseconds, [.. limits.Select(limit => limit.Describe(MaxKeysShown))]);
    }

    /// <summary>Moves rate limits and sessions to other Redis settings. Calls must not overlap.</summary>
    /// <returns>False if the engine was created without Redis.</returns>
    public bool TryReconfigureRedis(RedisOptions options)
    {
        Redis?.Reconfigure(options);
        return Redis is not null;
    }

    /// <summary>Refills budgets locally and in Redis. Other proxies may keep their cached state for a second.</summary>
    /// <param name="service">Null for all services.</param>
    /// <param name="limit">Null for all limits.</param>
    /// <returns>The number of limits that were reset.</returns>
    /// <exception cref="InvalidOperationException">Redis is unreachable.</exception>
    public async Task<int> ResetAsync(string? service, string? limit, CancellationToken cancellation)
    {
        var selected = Limiter.Services
            .Where(s => service is null || s.Key == service)
            .SelectMany(s => s.Value.All)
            .Where(l => limit is null || l.Model.Config.Name == limit)
            .ToList();
        foreach (var one in selected)
        {
            if (_budgets is not null && one.Model.Mode != LimitMode.Local)
            {
                await _budgets.ResetAsync(one.Prefix, one.StoreKeys, cancellation);
            }

            one.Clear();
        }

        return selected.Count;
    }

    internal void Publish(ProxySnapshot snapshot)
    {
        Limiter.Publish(snapshot.RateLimits);
        _budgets?.RequireScriptsOf(Modes);
    }

    internal void Sweep() => Limiter.Sweep();

    internal IEnumerable<SettingError> FindSettingErrors() => FindRedisErrors().Concat(Limiter.FindMemoryErrors());

    /// <summary>Not <see cref="IAsyncDisposable"/>, because only the engine may call it.</summary>
    internal ValueTask CloseAsync() => Redis?.DisposeAsync() ?? ValueTask.CompletedTask;

    private static SettingError EvictionError(string addresses, string policy) => new(
        SettingError.RedisEviction, $"Redis at {addresses} for dependable rate limits",
        $"Its maxmemory-policy is {policy}, so it refills buckets by evicting them when its memory is full.");

    private IEnumerable<SettingError> FindRedisErrors() => Redis switch
    {
        null => FindUnsharedLimits(),
        { PendingError: { Length: > 0 } reason } => [new SettingError(SettingError.Redis, "the changed Redis options", reason)],
        { Error: { Length: > 0 } reason } => [new SettingError(SettingError.Redis, $"Redis at {Redis.Addresses}", reason)],
        { EvictionPolicy: { } policy } when Modes.Any(mode => mode != LimitMode.Local) => [EvictionError(Redis.Addresses, policy)],
        _ => [],
    };

    /// <summary>The modes that promise an exact count, which divided limits cannot give.</summary>
    private IEnumerable<SettingError> FindUnsharedLimits() =>
        from limit in Limiter.Services.Values.SelectMany(s => s.All).Select(l => l.Model)
        where limit.Config.Mode is "exact" or "sliding-log" && limit.Instances > 1
        let setting = $"the shared rate limit {limit.Config.Name} of {limit.Service}"
        let reason = $"Without Redis, the mode {limit.Config.Mode} has no effect, and each proxy admits an equal share."
        select new SettingError(SettingError.Redis, setting, reason) { Service = limit.Service };
}
