using System.Globalization;
using Konsul.Mesh.Model;
using Konsul.Mesh.Proxy.Core.Redis;
using StackExchange.Redis;

namespace Konsul.Mesh.Proxy.Core.RateLimiting;

/// <summary>Budgets in Redis, updated atomically.</summary>
internal sealed class RedisBudgets(RedisLink redis, IRandom random) : IBudgetStore
{
    private const string Kind = "limit";
    private const double Microseconds = 1e6;
    private readonly string _name = string.Create(CultureInfo.InvariantCulture, $"{random.Next(int.MaxValue):x}{random.Next(int.MaxValue):x}:");
    private long _requestCount;
    private HashSet<LimitMode> _required = [];

    public async ValueTask<BudgetGrant?> TakeAsync(BudgetRequest request)
    {
        var (succeeded, response) = await redis.ExecuteAsync(Kind, request.Key, async (d, key) =>
        {
            if (request.Mode == LimitMode.Leased)
            {
                // Yield, so that an admitted request does not pay for the prefetch that it triggered.
                await Task.Yield();
            }

            return await RunAsync(d, key, request);
        });
        return succeeded && (string[]?)response is [var units, var wait, var kept, var used]
            ? new BudgetGrant(Number(units), Number(wait) / Microseconds, Number(kept) / Microseconds, Number(used))
            : null;
    }

    /// <summary>Makes Redis count as available only while it runs the scripts of these modes.</summary>
    public void RequireScriptsOf(IEnumerable<LimitMode> modes)
    {
        var required = modes.Where(mode => mode != LimitMode.Local)
            .Select(mode => mode == LimitMode.SlidingLog ? mode : LimitMode.Exact)
            .ToHashSet();
        if (!required.SetEquals(_required))
        {
            _required = required;
            redis.Require((database, key) => Task.WhenAll(required.Select(mode => ProbeAsync(database, key, mode))));
        }
    }

    /// <summary>Refills all budgets of a limit.</summary>
    /// <param name="prefix">The prefix of their keys.</param>
    /// <param name="known">The names to reset if the Redis user may not list keys.</param>
    /// <exception cref="InvalidOperationException">Redis is unreachable.</exception>
    public Task ResetAsync(string prefix, IEnumerable<string> known, CancellationToken cancellation) =>
        redis.DeleteAsync(Kind, prefix, known, cancellation);

    private static double Number(string text) => double.Parse(text, CultureInfo.InvariantCulture);

    private static string Text(double number) => number.ToString(CultureInfo.InvariantCulture);

    /// <summary>The key is this proxy's alone, because all tenants may write the keys of probes.</summary>
    private Task<RedisResult> ProbeAsync(IDatabase database, RedisKey key, LimitMode mode)
    {
        var request = new BudgetRequest("", mode, new Budget(PerSecond: 100, Burst: 100), Window: 1, Least: 1, Most: 1);
        return RunAsync(database, key.Append($":{_name}{mode}"), request);
    }

    private Task<RedisResult> RunAsync(IDatabase database, RedisKey key, BudgetRequest request)
    {
        var (budget, least, seed) = (request.Budget, Text(request.Least), Text(request.UsedAtLeast));
        if (request.Mode != LimitMode.SlidingLog)
        {
            var interval = Text(Microseconds / budget.PerSecond);
            return database.ScriptEvaluateAsync(BudgetScripts.Gcra, [key], [interval, Text(budget.Burst), least, Text(request.Most), seed]);
        }

        var (window, limit) = (Text(request.Window * Microseconds), Text(budget.PerSecond * request.Window));
        var id = $"{_name}{Interlocked.Increment(ref _requestCount)}:";
        return database.ScriptEvaluateAsync(BudgetScripts.Log, [key], [window, limit, least, id, seed]);
    }
}
