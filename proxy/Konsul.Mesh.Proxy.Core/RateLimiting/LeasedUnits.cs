namespace Konsul.Mesh.Proxy.Core.RateLimiting;

/// <summary>
/// Units leased from a shared budget. They are deducted when granted, and expire <see cref="Lifetime"/> after they were requested. With
/// burst B and rate R, at most B + R·(W + <see cref="Lifetime"/>) units therefore pass in any W seconds, even if proxies join, leave or
/// crash. Pure; times in seconds.
/// </summary>
internal sealed class LeasedUnits(Budget budget)
{
    public const double Lifetime = 0.2;

    /// <summary>The seconds of demand that one lease covers.</summary>
    private const double Ahead = 0.1;

    /// <summary>Rates over less time than this are noise.</summary>
    private const double ShortestSample = 0.001;

    private readonly double _pause = Math.Min(Ahead, budget.Burst / budget.PerSecond / 2);
    private Lease _first;
    private Lease _second;
    private double _demand;
    private double _since = double.NaN;
    private double _rate;
    private double _closedUntil;
    private double _prefetchAt;

    /// <summary>The store's recent peak latency, in seconds.</summary>
    private double _storeLatency;

    /// <summary>Records demand once per request, whether or not it is admitted.</summary>
    public void Demand(double units) => _demand += units;

    public bool TryTake(double units, double now)
    {
        var first = _first.At(now);
        var second = _second.At(now);
        if (first + second < units)
        {
            return false;
        }

        _first.Units = Math.Max(0, first - units);
        _second.Units = Math.Min(second, first + second - units);
        return true;
    }

    /// <summary>Seconds until another lease request is worthwhile.</summary>
    public double ClosedFor(double now) => Math.Max(0, _closedUntil - now);

    /// <summary>The shared budget has got units back.</summary>
    public void Reopen() => _closedUntil = 0;

    /// <summary>The low-water mark in seconds of demand, sized so that a slow store does not delay requests.</summary>
    private double Reserve => Math.Max(Ahead / 8, 1.5 * _storeLatency);

    /// <summary>Whether to prefetch a lease before the units run out or the backoff ends.</summary>
    public bool IsLow(double now) => _prefetchAt <= now && _first.At(now) + _second.At(now) < _rate * Reserve;

    /// <summary>The size of the next lease.</summary>
    /// <param name="waiting">The units needed by waiting requests.</param>
    public double Wanted(double waiting, double now)
    {
        if (now - _since is var elapsed && (elapsed >= ShortestSample || double.IsNaN(elapsed)))
        {
            var sample = double.IsNaN(elapsed) ? 0 : _demand / elapsed;
            _rate = elapsed < Lifetime ? (_rate + sample) / 2 : sample;
            (_demand, _since) = (0, now);
        }

        return Math.Ceiling(Math.Max(Math.Max(1, waiting), Math.Min(_rate * Math.Max(Ahead, Reserve), budget.PerSecond * Lifetime / 2)));
    }

    /// <param name="wanted">The units requested.</param>
    /// <param name="requestedAt">When they were requested.</param>
    public void Add(BudgetGrant grant, double wanted, double requestedAt, double now)
    {
        _storeLatency = Math.Max(now - requestedAt, _storeLatency * 0.9);

        // At most two leases are held. Older ones merge and take the earliest expiry, which never admits too much.
        var (first, second) = (_first.At(requestedAt), _second.At(requestedAt));
        _first = first > 0 ? new Lease(first + second, _first.Until) : _second;
        _second = new Lease(grant.Units, requestedAt + Lifetime);
        if (grant.Units < wanted)
        {
            // The budget keeps refilling during the backoff, up to the burst.
            _closedUntil = requestedAt + Math.Max(grant.Wait, _pause);
            _prefetchAt = requestedAt + Math.Max(grant.Wait, _pause - (1.5 * _storeLatency));
        }
    }

    private struct Lease(double units, double until)
    {
        public double Units = units;

        public readonly double Until => until;

        public readonly double At(double now) => now < until ? Units : 0;
    }
}
