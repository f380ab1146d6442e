namespace Konsul.Mesh.Proxy.Core.Resilience.AdaptiveConcurrency;

/// <summary>Refuses a caller's calls to a cluster beyond the limit of a <see cref="LimitEstimator"/>. Thread-safe.</summary>
/// <param name="frequency">Timestamps per second.</param>
internal sealed class AdaptiveConcurrencyLimit(long frequency)
{
    /// <summary>The least time for which a call keeps its slot, in seconds.</summary>
    private const double LeastSlotLifetime = 2;

    private readonly double _frequency = frequency;
    private readonly Lock _lock = new();
    private readonly LimitEstimator _estimator = new(seesAllCalls: false);

    /// <summary>When each call in flight was admitted under the current limit, oldest first.</summary>
    private readonly LinkedList<double> _slots = [];

    /// <returns>Null if the call is refused.</returns>
    public ConcurrencyPermit? TryAdmit(long timestamp)
    {
        var now = timestamp / _frequency;
        lock (_lock)
        {
            var limit = _estimator.LimitAt(now);
            var isLimited = double.IsFinite(limit);

            // Long polls would otherwise come to hold every slot.
            var slotLifetime = Math.Max(LeastSlotLifetime, 2 * _estimator.TargetLatency);
            while (_slots.First is { } oldest && (!isLimited || now - oldest.Value > slotLifetime))
            {
                _slots.RemoveFirst();
            }

            if (_slots.Count >= limit)
            {
                _estimator.HoldBack(now);
                return null;
            }

            _estimator.BeginCall(now);
            return new ConcurrencyPermit(this, timestamp, isLimited ? _slots.AddLast(now) : null);
        }
    }

    public void Release(in ConcurrencyPermit permit, CallResult result, long timestamp)
    {
        lock (_lock)
        {
            // The slot may have expired.
            if (permit.Slot is { List: not null } slot)
            {
                _slots.Remove(slot);
            }

            _estimator.EndCall(result, waited: (timestamp - permit.Admitted) / _frequency, now: timestamp / _frequency);
        }
    }
}
