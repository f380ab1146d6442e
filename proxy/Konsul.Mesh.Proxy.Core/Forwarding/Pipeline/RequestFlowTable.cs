using System.Collections.Concurrent;
using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;

/// <summary>The flows of one pipeline, by exact key. Thread-safe. Finding a known flow takes no lock and allocates nothing.</summary>
/// <remarks>
/// A flow is in use from the arrival of a request until its end, and is never forgotten meanwhile. An idle flow is kept only because it
/// knows whether its responses are small. After every <see cref="PruneEvery"/> requests that found no flow, the table keeps
/// <see cref="IdleFlowsKept"/> idle ones: each client's most recent, then each client's second, and so on. A client that invents routes
/// therefore displaces its own flows, and cannot take another client below an equal share. The table never holds more than those two
/// numbers together, plus the flows that were in use when it was last pruned.
/// </remarks>
internal sealed class RequestFlowTable
{
    public const int IdleFlowsKept = 512;
    public const int PruneEvery = 256;

    /// <summary>Each flow may overtake the admission queue, so this bounds what a client gains by inventing routes.</summary>
    public const int MaxFlowsPerClient = 1024;

    /// <summary>Owns the flows that several clients have used, so that none of those clients can displace them.</summary>
    private static readonly object SeveralClients = new();

    private readonly ConcurrentDictionary<RequestFlowKey.Stored, Entry>.AlternateLookup<RequestFlowKey> _entries =
        new ConcurrentDictionary<RequestFlowKey.Stored, Entry>(new RequestFlowKey.Comparer()).GetAlternateLookup<RequestFlowKey>();

    /// <summary>Guards all additions and removals.</summary>
    private readonly Lock _lock = new();
    private Dictionary<object, int> _flowsByCreator = [];

    /// <summary>The requests that have found no flow. It is also the table's clock, because only they can make a flow obsolete.</summary>
    private long _misses;

    public int Count => _entries.Dictionary.Count;

    /// <summary>Finds or adds a flow, and keeps it until <see cref="Entry.Release"/>.</summary>
    /// <param name="client">Who has chosen the route. The table keeps it, so it must not refer to a connection.</param>
    /// <returns>Null if the flow is new and the client has too many.</returns>
    public Entry? Use(RequestFlowKey key, object client)
    {
        if (TryUseKnown(key, client) is { } known)
        {
            return known;
        }

        lock (_lock)
        {
            return TryUseKnown(key, client) ?? TryAdd(key, client);
        }
    }

    private Entry? TryUseKnown(RequestFlowKey key, object client) =>
        _entries.TryGetValue(key, out var entry) && entry.TryUse(client, Volatile.Read(ref _misses)) ? entry : null;

    private Entry? TryAdd(RequestFlowKey key, object client)
    {
        var now = Interlocked.Increment(ref _misses);
        if (now % PruneEvery == 0)
        {
            Prune();
        }

        var flows = _flowsByCreator.GetValueOrDefault(client);
        if (flows >= MaxFlowsPerClient)
        {
            return null;
        }

        var entry = new Entry(client, now);
        _flowsByCreator[client] = flows + 1;
        _entries[key] = entry;
        return entry;
    }

    private void Prune()
    {
        var entries = _entries.Dictionary;
        var rankedByOwner = entries
            .Where(pair => pair.Value.IsIdle)
            .OrderByDescending(pair => pair.Value.LastUse)
            .GroupBy(pair => pair.Value.Owner)
            .SelectMany(flows => flows.Index());
        var surplus = rankedByOwner.OrderBy(ranked => ranked.Index).Skip(IdleFlowsKept);
        foreach (var (_, pair) in surplus)
        {
            if (pair.Value.TryRetire())
            {
                entries.TryRemove(pair);
            }
        }

        _flowsByCreator = entries.CountBy(pair => pair.Value.Creator).ToDictionary();
    }

    /// <summary>A flow and the requests that use it. It starts with one.</summary>
    internal sealed class Entry(object creator, long now)
    {
        /// <summary>So far below zero that the requests which still find a removed entry cannot make it count again.</summary>
        private const int Retired = int.MinValue;

        private int _users = 1;
        private bool _isShared;

        public RequestFlow Flow { get; } = new();

        public object Creator => creator;

        /// <summary>The client in whose share of the table it is kept.</summary>
        public object Owner => _isShared ? SeveralClients : creator;

        public long LastUse { get; private set; } = now;

        public bool IsIdle => Volatile.Read(ref _users) == 0;

        /// <returns>False if it has been retired.</returns>
        public bool TryUse(object client, long time)
        {
            if (Interlocked.Increment(ref _users) < 0)
            {
                return false;
            }

            LastUse = time;
            if (!_isShared && !creator.Equals(client))
            {
                _isShared = true;
            }

            return true;
        }

        public void Release() => Interlocked.Decrement(ref _users);

        /// <returns>False if it is in use.</returns>
        public bool TryRetire() => Interlocked.CompareExchange(ref _users, Retired, 0) == 0;
    }
}
