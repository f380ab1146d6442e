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

    private readonly KeyTable _keys;
    private readonly IBudgetStore? _store;
    private readonly TimeProvider _time;
    private readonly long _began;
    private readonly string _prefix;
    private readonly TaskCompletionSource _retired = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile LimitState? _successor;
    private volatile LimitModel _model;
    private int _delayed;

    /// <param name="store">Null: no budget is shared.</param>
    /// <param name="room">Null: only the limit's own maximum bounds its keys.</param>
    /// <param name="predecessor">The limit before an edit, whose buckets this one takes over.</param>
    public LimitState(
        LimitModel model, IBudgetStore? store, TimeProvider time, RateLimitSeries series, LimitRoom? room = null,
        LimitState? predecessor = null)
    {
        (_model, _store, _time, _began, Series) = (model, store, time, predecessor?._began ?? time.GetTimestamp(), series);
        _keys = new KeyTable(room ?? new LimitRoom(default), model.MaxKeys, CreateBudget);

        // A sliding log and a GCRA timestamp cannot share a Redis key.
        _prefix = $"{model.Service}:{model.Config.Name}:{(model.Mode == LimitMode.SlidingLog ? "log:" : "")}";
        if (predecessor is not null)
        {
            var handover = new BucketHandover(predecessor.Model, model, hasStore: store is not null, Now);
            _keys.TakeOver(predecessor._keys, handover.Convert);
            SeedsStoreUntil = handover.MovesIntoStore ? Now + (model.Budget.Burst / model.Budget.PerSecond) : predecessor.SeedsStoreUntil;
        }
    }

    public LimitModel Model => _model;

    public RateLimitSeries Series { get; }

    /// <summary>Seconds since creation. Small values keep more floating-point precision.</summary>
    public double Now => (_time.GetTimestamp() - _began) / (double)_time.TimestampFrequency;

    /// <summary>Until then, a key's first request to the store says what the key had used before the limit moved there.</summary>
    public double SeedsStoreUntil { get; }

    /// <summary>The prefix of its keys in the store.</summary>
    public string Prefix => _prefix;

    /// <summary>The names in the store of the budgets that this proxy is using.</summary>
    public IEnumerable<string> StoreKeys => ListStoreKeys();

    public int Keys => _keys.Count;

    /// <inheritdoc cref="KeyTable.IsShortOfMemory"/>
    public bool IsShortOfMemory => _keys.IsShortOfMemory;

    /// <summary>Applies a new instance count or list of gateways, and keeps the counters.</summary>
    public void Update(LimitModel model) => _model = model;

    /// <summary>Hands the requests and bytes that are waiting over to the edited limit.</summary>
    /// <param name="successor">Null if the limit was removed, which releases them.</param>
    public void Retire(LimitState? successor)
    {
        _successor = successor;
        _retired.TrySetResult();
        _keys.Retire();
    }

    /// <summary>Takes the units, and waits for them if the limit is set to delay.</summary>
    public async ValueTask<RateLimitResult> TakeAsync(string key, double units)
    {
        var active = _keys.Acquire(key, Now);
        try
        {
            return await TakeAsync(active.Budget, key, units);
        }
        finally
        {
            _keys.Release(active, Now);
        }
    }

    /// <summary>Throttles traffic that cannot be rejected, such as an open connection's bytes. The wait is unbounded.</summary>
    public async ValueTask PaceAsync(string key, long units, CancellationToken cancellation)
    {
        var active = _keys.Acquire(key, Now);
        try
        {
            await PaceAsync(active.Budget, key, units, cancellation);
        }
        finally
        {
            _keys.Release(active, Now);
        }
    }

    /// <summary>Returns units to the key that was charged. One that has been evicted or reset since is full anyway.</summary>
    public async ValueTask RefundAsync(ActiveKey charged, RateLimitResult charge, double units)
    {
        if (_keys.Reacquire(charged) is not { } active)
        {
            return;
        }

        try
        {
            await active.Budget.GiveBackAsync(charge, units);
        }
        finally
        {
            _keys.Release(active, Now);
        }
    }

    /// <summary>Whether the key was rejected within the last second.</summary>
    public bool IsRejecting(string key) => _keys.Peek(key)?.WasRefusedWithin(1, Now) == true;

    public double UnitsOf(IRequestView request)
    {
        var rule = _model.Config;
        var own = Math.Max(1, rule.Weight);
        return rule.WeightHeader.Length > 0 && int.TryParse(request.Header(rule.WeightHeader), out var said) && said > own ? said : own;
    }

    /// <inheritdoc cref="KeyTable.Sweep"/>
    public void Sweep() => _keys.Sweep(Now);

    /// <summary>Evicts all budgets.</summary>
    public void Clear() => _keys.Clear();

    /// <param name="most">The maximum number of recently limited keys to list, most rejections first.</param>
    public LimitDescription Describe(int most)
    {
        var model = _model;
        var now = Now;
        var top = _keys.ListActive()
            .Where(k => k.Budget.WasRefusedWithin(RateLimiter.ShownFor, now))
            .OrderByDescending(k => k.Budget.Refused)
            .Take(most)
            .Select(k => new LimitedKey(k.Key == KeyTable.Others ? ["(others)"] : k.Key.Split('\n'), k.Budget.Refused));
        var isDivided = model.Mode != LimitMode.Local && model.Instances > 1;
        var modeWithoutStore = isDivided ? "divided" : "local";
        var mode = _store is null ? modeWithoutStore : ModeNames[(int)model.Mode];
        return new LimitDescription(
            model.Service, model.Config.Name, mode, Math.Round(model.Budget.PerSecond, 6), model.Budget.Burst,
            model.Instances, Keys, (long)Series.Allowed.Value, (long)Series.Limited.Value, (long)Series.Delayed.Value, (long)Series.Over.Value, (long)Series.WithoutStore.Value, [.. top]);
    }

    private async ValueTask<RateLimitResult> TakeAsync(KeyBudget budget, string key, double units)
    {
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

    private async ValueTask PaceAsync(KeyBudget budget, string key, long units, CancellationToken cancellation)
    {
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

    private KeyBudget CreateBudget(KeyDigest key) => (_store, _model.Mode) switch
    {
        (null, _) or (_, LimitMode.Local) => new LocalBudget(this),
        (_, LimitMode.Leased) => new LeasedBudget(this, _store, _prefix + key.Name),
        _ => new ExactBudget(this, _store, _prefix + key.Name),
    };

    /// <summary>Lazy, because only a Redis user that may not list keys needs them.</summary>
    private IEnumerable<string> ListStoreKeys()
    {
        foreach (var key in _keys.ListDigests())
        {
            yield return _prefix + key.Name;
        }
    }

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
