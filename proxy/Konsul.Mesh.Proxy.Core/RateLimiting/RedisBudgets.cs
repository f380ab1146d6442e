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

    public async ValueTask<BudgetGrant?> TakeAsync(BudgetRequest request)
    {
        var isLog = request.Mode == LimitMode.SlidingLog;
        RedisValue[] arguments = isLog
            ? [Text(request.Window * Microseconds), Text(request.Budget.PerSecond * request.Window), Text(request.Least), $"{_name}{Interlocked.Increment(ref _requestCount)}:"]
            : [Text(Microseconds / request.Budget.PerSecond), Text(request.Budget.Burst), Text(request.Least), Text(request.Most)];
        var script = isLog ? BudgetScripts.Log : BudgetScripts.Gcra;
        var (succeeded, response) = await redis.ExecuteAsync(Kind, request.Key, async (d, key) =>
        {
            if (request.Mode == LimitMode.Leased)
            {
                // Yield, so that an admitted request does not pay for the prefetch that it triggered.
                await Task.Yield();
            }

            return await d.ScriptEvaluateAsync(script, [key], arguments);
        });
        return succeeded && (string[]?)response is [var units, var wait, var kept]
            ? new BudgetGrant(Number(units), Number(wait) / Microseconds, Number(kept) / Microseconds)
            : null;
    }

    /// <summary>Refills all budgets of a limit.</summary>
    /// <param name="prefix">The prefix of their keys.</param>
    /// <param name="known">The names to reset if the Redis user may not list keys.</param>
    /// <exception cref="InvalidOperationException">Redis is unreachable.</exception>
    public Task ResetAsync(string prefix, IEnumerable<string> known, CancellationToken cancellation) =>
        redis.DeleteAsync(Kind, prefix, known, cancellation);

    private static double Number(string text) => double.Parse(text, CultureInfo.InvariantCulture);

    private static string Text(double number) => number.ToString(CultureInfo.InvariantCulture);
}
