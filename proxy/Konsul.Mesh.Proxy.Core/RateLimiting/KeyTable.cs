using Konsul.Mesh.Proxy.Core.ClientState;

namespace Konsul.Mesh.Proxy.Core.RateLimiting;

/// <summary>The partly used buckets of one limit. Thread-safe.</summary>
/// <remarks>
/// A key is either active, with a <see cref="KeyBudget"/>, or at rest, as a struct under its digest. A request acquires its key, which
/// wakes it, and releases it afterwards. A key changes sides only under the lock and while no request has it, so no charge is lost.
/// An active key with a seat keeps its object until a sweep finds it quiet, which spares a busy key the digest and lets it lease. Seats
/// are few, and a key without one rests as soon as it is released. No key is evicted before its bucket is full, because that would refill
/// it. Keys beyond the maximum, or beyond the proxy's memory, share one bucket instead.
/// </remarks>
/// <param name="create">Makes the object for a key.</param>
internal sealed class KeyTable(LimitRoom room, int maxKeys, Func<KeyDigest, KeyBudget> create)
{
    /// <summary>The overflow key, which cannot collide with a request's key.</summary>
    public const string Others = "\0others";

    private const int VisitsPerSweep = 8192;

    /// <summary>The seconds between the complete sweeps of a table that has no room.</summary>
    private const double ReclaimInterval = 1;

    private static readonly KeyDigest OthersDigest = KeyDigest.Of(Others);

    private readonly Lock _lock = new();
    private readonly Dictionary<string, ActiveKey> _active = new(StringComparer.Ordinal);
    private readonly DigestTable<KeyDigest, RestingBucket> _resting = new();
    private readonly SharedAllowance.Account _keys = room.Keys.Open();
    private readonly SharedAllowance.Account _busySeats = room.Busy.Open();
    private readonly SharedAllowance.Account _refusedSeats = room.Refused.Open();
    private double _nextReclaimAt;
    private volatile bool _isRetired;

    public int Count
    {
        get
        {
            lock (_lock)
            {
                return _active.Count + _resting.Count;
            }
        }
    }

    /// <summary>Whether keys have had to share a bucket for lack of memory, below the maximum.</summary>
    public bool IsShortOfMemory => _keys.IsShort;

    public List<KeyDigest> ListDigests()
    {
        lock (_lock)
        {
            return [.. _active.Values.Select(active => active.Digest), .. _resting.Digests];
        }
    }

    public List<ActiveKey> ListActive()
    {
        lock (_lock)
        {
            return [.. _active.Values];
        }
    }

    /// <summary>The object of the key, or else of the overflow key. It is for looking only.</summary>
    public KeyBudget? Peek(string key)
    {
        lock (_lock)
        {
            return (_active.GetValueOrDefault(key) ?? _active.GetValueOrDefault(Others))?.Budget;
        }
    }

    /// <summary>The key, or the overflow key if there is no room for it. <see cref="Release"/> must follow.</summary>
    public ActiveKey Acquire(string key, double now)
    {
        lock (_lock)
        {
            if (_active.TryGetValue(key, out var active))
            {
                return Use(active);
            }
        }

        var digest = KeyDigest.Of(key);
        lock (_lock)
        {
            var active = Find(key, digest) ?? (TryMakeRoom(now) ? Activate(key, digest, default) : Overflow());
            return Use(active);
        }
    }

    /// <summary>Acquires a key again, unless it has been evicted or reset since.</summary>
    public ActiveKey? Reacquire(ActiveKey earlier)
    {
        lock (_lock)
        {
            return Find(earlier.Key, earlier.Digest) is { } active ? Use(active) : null;
        }
    }

    public void Release(ActiveKey active, double now)
    {
        lock (_lock)
        {
            active.Users--;
            if (active.Users > 0 || active.Seat is not null || _active.GetValueOrDefault(active.Key) != active)
            {
                return;
            }

            var isSeated = active.Budget.WasRefusedWithin(RateLimiter.ShownFor, now) && TrySeat(active, _refusedSeats);
            if (!isSeated)
            {
                Rest(active, now);
            }
        }
    }

    /// <summary>Puts the quiet keys to rest, and evicts some of the buckets that are full again.</summary>
    public void Sweep(double now)
    {
        lock (_lock)
        {
            foreach (var active in _active.Values)
            {
                var budget = active.Budget;
                var isQuiet = active.Users == 0 && !budget.HoldsLease(now) && !budget.WasRefusedWithin(RateLimiter.ShownFor, now);
                if (isQuiet && (!active.IsUsedSinceSweep || budget.Bucket.IsFull(now)))
                {
                    Rest(active, now);
                }

                active.IsUsedSinceSweep = false;
            }

            // A burst of keys would otherwise leave each limit in turn with a dictionary for all the seats.
            if (_active.Count < _active.Capacity / 8)
            {
                _active.TrimExcess();
            }

            EvictFull(VisitsPerSweep, now);
        }
    }

    /// <summary>Copies the buckets of a table that is about to retire and give up its room.</summary>
    public void TakeOver(KeyTable predecessor, Func<RestingBucket, RestingBucket> convert)
    {
        var buckets = predecessor.ListBuckets();
        lock (_lock)
        {
            foreach (var (digest, bucket) in buckets.Take(maxKeys))
            {
                _keys.TakeAnyway();
                _resting.Set(digest, convert(bucket));
            }
        }
    }

    /// <summary>Forgets all keys. Requests in flight finish on their objects.</summary>
    public void Clear()
    {
        lock (_lock)
        {
            _keys.Release(_active.Count + _resting.Count);
            foreach (var active in _active.Values)
            {
                active.Seat?.Release();
            }

            _active.Clear();
            _resting.Clear();
        }
    }

    /// <summary>Gives its room to other limits. It goes on serving the requests in flight.</summary>
    public void Retire()
    {
        _isRetired = true;
        _keys.Dispose();
        _busySeats.Dispose();
        _refusedSeats.Dispose();
    }

    private static bool TrySeat(ActiveKey active, SharedAllowance.Account seats)
    {
        active.Seat = seats.TryTake() ? seats : null;
        return active.Seat is not null;
    }

    private List<KeyValuePair<KeyDigest, RestingBucket>> ListBuckets()
    {
        lock (_lock)
        {
            return [.. _active.Values.Select(active => KeyValuePair.Create(active.Digest, active.Budget.Bucket)), .. _resting.Entries];
        }
    }

    private ActiveKey Use(ActiveKey active)
    {
        active.Users++;
        active.IsUsedSinceSweep = true;
        if (active.Seat is null)
        {
            TrySeat(active, _busySeats);
        }

        return active;
    }

    private ActiveKey? Find(string key, KeyDigest digest)
    {
        if (_active.TryGetValue(key, out var active))
        {
            return active;
        }

        return _resting.Remove(digest, out var bucket) ? Activate(key, digest, bucket) : null;
    }

    private ActiveKey Activate(string key, KeyDigest digest, RestingBucket bucket)
    {
        var active = new ActiveKey(key, digest, create(digest));
        active.Budget.Wake(active, bucket);
        return _active[key] = active;
    }

    private ActiveKey Overflow()
    {
        if (Find(Others, OthersDigest) is { } known)
        {
            return known;
        }

        _keys.TakeAnyway();
        return Activate(Others, OthersDigest, default);
    }

    private void Rest(ActiveKey active, double now)
    {
        _active.Remove(active.Key);
        active.Seat?.Release();
        var bucket = active.Budget.Bucket;
        if (bucket.IsFull(now))
        {
            _keys.Release();
        }
        else
        {
            _resting.Set(active.Digest, bucket);
        }
    }

    private bool TryMakeRoom(double now)
    {
        // A limit without a Key has only one, whose name in the store must not depend on this proxy's memory.
        if (_active.Count + _resting.Count == 0)
        {
            _keys.TakeAnyway();
            return true;
        }

        if (TryTakeKey())
        {
            return true;
        }

        // The sweeps may not have come by the buckets that are full again, and those must not keep a new key out.
        if (now < _nextReclaimAt)
        {
            return false;
        }

        _nextReclaimAt = now + ReclaimInterval;
        EvictFull(int.MaxValue, now);
        return TryTakeKey();
    }

    private bool TryTakeKey() => _active.Count + _resting.Count < maxKeys && (_keys.TryTake() || _isRetired);

    private void EvictFull(int visits, double now) => _keys.Release(_resting.Sweep(visits, bucket => bucket.IsFull(now)));
}
