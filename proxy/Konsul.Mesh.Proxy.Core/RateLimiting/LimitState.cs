using System.Collections.Concurrent;
using Konsul.Mesh.Proxy.Core.Redis;
using Konsul.Mesh.Proxy.Core.Requests;
using Konsul.Mesh.Telemetry.Families;

namespace Konsul.Mesh.Proxy.Core.RateLimiting;

/// <summary>
/// The runtime state of one limit: a budget per key. Keys beyond the maximum share one budget, so a client that invents keys throttles
/// itself.
/// </summary>
internal sealed class LimitState
{
    private const int MaxDelayed = 1000;
    private static readonly string[] ModeNames = ["local", "leased", "exact", "sliding-log"];

    /// <summary>The overflow key, which cannot collide with a request's key.</summary>
    private const string Others = "\0others";
    private readonly ConcurrentDictionary<string, KeyBudget> _keys = new(StringComparer.Ordinal);
    private readonly IBudgetStore? _store;
    private readonly TimeProvider _time;
    private readonly long _began;
    private readonly string _prefix;
    private readonly TaskCompletionSource _retired = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile LimitState? _successor;
    private volatile LimitModel _model;
    private int _count;
    private int _delayed;

    /// <param name="store">Null: no budget is shared.</param>
    public LimitState(LimitModel model, IBudgetStore? store, TimeProvider time, RateLimitSeries series)
    {
        (_model, _store, _time, _began, Series) = (model, store, time, time.GetTimestamp(), series);

        // A sliding log and a GCRA timestamp cannot share a Redis key.
        _prefix = $"{model.Service}:{model.Config.Name}:{(model.Mode == LimitMode.SlidingLog ? "log:" : "")}";
    }

    public LimitModel Model => _model;

    public RateLimitSeries Series { get; }

    /// <summary>Seconds since creation. Small values keep more floating-point precision.</summary>
    public double Now => (_time.GetTimestamp() - _began) / (double)_time.TimestampFrequency;

    /// <summary>The prefix of its keys in the store.</summary>
    public string Prefix => _prefix;

    /// <summary>The names in the store of the budgets that this proxy is using.</summary>
    public IEnumerable<string> StoreKeys => _keys.Select(k => StoreKey(k.Key));

    public int Keys => Volatile.Read(ref _count);

    /// <summary>Applies a new instance count and keeps the counters.</summary>
    public void Update(LimitModel model) => _model = model;

    /// <summary>Hands the requests and bytes that are waiting over to the edited limit.</summary>
    /// <param name="successor">Null if the limit was removed, which releases them.</param>
    public void Retire(LimitState? successor)
    {
        _successor = successor;
        _retired.TrySetResult();
    }

    /// <summary>Takes the units, and waits for them if the limit is set to delay.</summary>
    public async ValueTask<RateLimitResult> TakeAsync(string key, double units)
    {
        var budget = Find(key);
        var verdict = await budget.TakeAsync(units);
        if (verdict.IsPassed)
        {
            Series.Allowed.Inc();
            return verdict;
        }

        if (_model.OnLimit == OnLimit.LogOnly)
        {
            Series.Over.Inc();
            return RateLimitResult.Passed;
        }

        if (_model.OnLimit == OnLimit.Delay && !verdict.IsUnknown && await DelayAsync(budget, units, verdict) is { IsPassed: true } late)
        {
            Series.Delayed.Inc();
            return late;
        }

        if (_retired.Task.IsCompleted)
        {
            return _successor is { } successor ? await successor.TakeAsync(key, units) : RateLimitResult.Passed;
        }

        Series.Limited.Inc();
        budget.CountRefusal(Now);
        return verdict;
    }

    /// <summary>Throttles traffic that cannot be rejected, such as an open connection's bytes. The wait is unbounded.</summary>
    public async ValueTask PaceAsync(string key, long units, CancellationToken cancellation)
    {
        var budget = Find(key);
        for (double left = units; left > 0;)
        {
            var part = Math.Min(left, _model.Budget.Burst);
            if (await budget.TakeAsync(part) is { IsPassed: false } verdict && _model.OnLimit != OnLimit.LogOnly)
            {
                Series.Delayed.Inc();
                if (await WaitAsync(TimeSpan.FromSeconds(Math.Min(verdict.Wait, 1)), cancellation))
                {
                    continue;
                }

                if (_successor is { } successor)
                {
                    await successor.PaceAsync(key, (long)left, cancellation);
                }

                return;
            }

            Series.Allowed.Inc((long)part);
            left -= part;
        }
    }

    /// <summary>Whether the key was rejected within the last second.</summary>
    public bool IsRejecting(string key) =>
        (_keys.TryGetValue(key, out var budget) || _keys.TryGetValue(Others, out budget))
        && budget.Refused > 0 && Now - budget.LastRefused < 1;

    public double UnitsOf(IRequestView request)
    {
        var rule = _model.Config;
        var own = Math.Max(1, rule.Weight);
        return rule.WeightHeader.Length > 0 && int.TryParse(request.Header(rule.WeightHeader), out var said) && said > own ? said : own;
    }

    /// <summary>Evicts idle budgets.</summary>
    public void Sweep()
    {
        var now = Now;
        foreach (var (key, budget) in _keys)
        {
            if (budget.IsIdle(now) && budget.LastRefused + RateLimiter.ShownFor < now && _keys.TryRemove(key, out _))
            {
                Interlocked.Decrement(ref _count);
            }
        }
    }

    /// <summary>Evicts all budgets.</summary>
    public void Clear()
    {
        _keys.Clear();
        Volatile.Write(ref _count, 0);
    }

    /// <param name="most">The maximum number of recently limited keys to list, most rejections first.</param>
    public LimitDescription Describe(int most)
    {
        var (model, since) = (_model, Now - RateLimiter.ShownFor);
        var top = _keys.Where(k => k.Value.Refused > 0 && k.Value.LastRefused >= since).OrderByDescending(k => k.Value.Refused).Take(most)
            .Select(k => new LimitedKey(k.Key == Others ? ["(others)"] : k.Key.Split('\n'), k.Value.Refused));
        return new LimitDescription(
            model.Service, model.Config.Name, _store is null ? "local" : ModeNames[(int)model.Mode], Math.Round(model.Budget.PerSecond, 6), model.Budget.Burst,
            model.Instances, Keys, (long)Series.Allowed.Value, (long)Series.Limited.Value, (long)Series.Delayed.Value, (long)Series.Over.Value, (long)Series.WithoutStore.Value, [.. top]);
    }

    private KeyBudget Find(string key)
    {
        if (_keys.TryGetValue(key, out var known))
        {
            return known;
        }

        if (Interlocked.Increment(ref _count) > _model.MaxKeys && key != Others)
        {
            Interlocked.Decrement(ref _count);
            return Find(Others);
        }

        var made = _store is null || _model.Mode == LimitMode.Local ? new LocalBudget(this)
            : _model.Mode == LimitMode.Leased ? new LeasedBudget(this, _store, StoreKey(key))
            : (KeyBudget)new ExactBudget(this, _store, StoreKey(key));
        var kept = _keys.GetOrAdd(key, made);
        if (kept != made)
        {
            Interlocked.Decrement(ref _count);
        }

        return kept;
    }

    private string StoreKey(string key) => _prefix + HashedName.Of(key);

    /// <returns>False as soon as the limit is retired.</returns>
    private async ValueTask<bool> WaitAsync(TimeSpan delay, CancellationToken cancellation)
    {
        await Task.WhenAny(_retired.Task, Task.Delay(delay, _time, cancellation));
        cancellation.ThrowIfCancellationRequested();
        return !_retired.Task.IsCompleted;
    }

    private async ValueTask<RateLimitResult> DelayAsync(KeyBudget budget, double units, RateLimitResult verdict)
    {
        var end = Now + _model.MaxDelay;
        if (Interlocked.Increment(ref _delayed) > MaxDelayed)
        {
            Interlocked.Decrement(ref _delayed);
            return verdict;
        }

        try
        {
            while (!verdict.IsPassed && Now + verdict.Wait <= end
                && await WaitAsync(TimeSpan.FromMilliseconds(Math.Ceiling(verdict.Wait * 1000)), default))
            {
                verdict = await budget.TakeAsync(units);
            }

            return verdict;
        }
        finally
        {
            Interlocked.Decrement(ref _delayed);
        }
    }
}
