namespace Konsul.Mesh.Api.Features.Workloads;

/// <summary>Keys that are present while they are held or leased, with a bounded log of changes. Thread-safe.</summary>
public sealed class PresenceSet(TimeProvider time)
{
    public const int MaxChanges = 8192;

    private readonly Lock _lock = new();
    private readonly long _started = time.GetTimestamp();
    private readonly Dictionary<ProxyKey, Entry> _entries = [];

    /// <summary>A renewal leaves its entry in place, to be queued again when it comes up.</summary>
    private readonly PriorityQueue<Entry, TimeSpan> _leases = new();
    private readonly List<ProxyKey> _changes = [];
    private ulong _version;

    /// <summary>Keeps a key for at least this long.</summary>
    public void Renew(ProxyKey key, TimeSpan lease) => Update(key, 0, lease);

    public void Hold(ProxyKey key) => Update(key, 1, TimeSpan.Zero);

    public void Release(ProxyKey key) => Update(key, -1, TimeSpan.Zero);

    /// <summary>The changes after a version, or everything if they are not known.</summary>
    public (ulong Version, bool IsFull, ILookup<bool, ProxyKey> ByPresence) Read(ulong? since)
    {
        lock (_lock)
        {
            Expire(time.GetElapsedTime(_started));
            var isKnown = since <= _version && _version - since <= (ulong)_changes.Count;
            var keys = isKnown ? _changes[^(int)(_version - since!.Value)..].Distinct() : _entries.Keys;
            return (_version, !isKnown, keys.ToLookup(_entries.ContainsKey));
        }
    }

    private void Update(ProxyKey key, int holds, TimeSpan lease)
    {
        lock (_lock)
        {
            var now = time.GetElapsedTime(_started);
            if (!_entries.TryGetValue(key, out var entry))
            {
                Expire(now);
                entry = _entries[key] = new Entry(key);
                Log(key);
            }

            entry.Holds += holds;
            entry.Until = entry.Until > now + lease ? entry.Until : now + lease;
            if (entry is { Holds: 0, IsQueued: false })
            {
                entry.IsQueued = true;
                _leases.Enqueue(entry, entry.Until);
            }
        }
    }

    private void Expire(TimeSpan now)
    {
        while (_leases.TryPeek(out var entry, out var due) && due <= now)
        {
            _leases.Dequeue();
            if (entry.Holds > 0)
                entry.IsQueued = false;
            else if (entry.Until > now)
                _leases.Enqueue(entry, entry.Until);
            else if (_entries.Remove(entry.Key))
                Log(entry.Key);
        }
    }

    private void Log(ProxyKey key)
    {
        if (_changes.Count == MaxChanges)
            _changes.RemoveRange(0, MaxChanges / 2);
        _changes.Add(key);
        _version++;
    }

    private sealed class Entry(ProxyKey key)
    {
        public ProxyKey Key => key;

        public int Holds { get; set; }

        public TimeSpan Until { get; set; }

        public bool IsQueued { get; set; }
    }
}
