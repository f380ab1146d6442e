using Konsul.Mesh.Net;
using Konsul.Mesh.Transport.Buffers;
using Entry = Konsul.Mesh.Net.ClientShares<Konsul.Mesh.Proxy.Core.Listeners.ClientKey, System.Action>.Entry;

namespace Konsul.Mesh.Proxy.Core.Listeners;

/// <summary>Divides the memory that a proxy has for connections among its remote clients. Thread-safe.</summary>
/// <remarks>
/// While memory is plentiful, anyone may connect. When it runs short, what the connections cost at that moment becomes the capacity. Closed
/// connections make room again even though the process does not shrink, because new ones reuse their memory. At the capacity, a newcomer
/// displaces the newest connections of the client that holds the most, which leaves that client as if they had been refused. A client that
/// would then hold the most itself is refused.
/// </remarks>
internal sealed class ConnectionShares
{
    /// <summary>A relayed connection has two ends.</summary>
    public const int PlainCost = 2 * BufferBudget.SocketCost;
    public const int TlsCost = PlainCost + BufferBudget.TlsCost;

    /// <summary>So many clients get one connection each even without capacity.</summary>
    private const int MinClients = 32;

    private readonly Lock _lock = new();

    /// <summary>Each entry has the action that aborts its connection.</summary>
    private readonly ClientShares<ClientKey, Action> _open = new();
    private long? _capacity;

    /// <summary>The share of a connection that is not tracked.</summary>
    public static IDisposable Untracked { get; } = new NoShare();

    /// <summary>What all connections cost, in bytes.</summary>
    public long Total => _open.Total;

    /// <summary>The client whose connections cost the most, and their number; null if there are none.</summary>
    public (ClientKey Client, int Connections)? FindLargest()
    {
        lock (_lock)
        {
            return _open.FindLargest() is { } largest ? (largest.Client, largest.Entries.Count) : null;
        }
    }

    /// <param name="cost">In bytes.</param>
    /// <param name="isShort">Whether memory is short.</param>
    /// <param name="abort">Closes the connection when it is displaced.</param>
    /// <returns>To be disposed when the connection ends; null if it is refused.</returns>
    public IDisposable? TryAdd(ClientKey client, int cost, bool isShort, Action abort)
    {
        List<Entry>? displaced = null;
        Share? share = null;
        lock (_lock)
        {
            _capacity = isShort ? _capacity ?? _open.Total : null;
            var own = _open.TotalOf(client) + cost;
            while (_open.Total + cost > _capacity && NewestOfLargerHolder(own) is { } newest)
            {
                _open.Remove(newest);
                (displaced ??= []).Add(newest);
            }

            // The app's own connections may have taken all the memory.
            var isFirst = own == cost && _open.ClientCount < MinClients;
            if (_capacity is null || _open.Total + cost <= _capacity || isFirst)
            {
                share = new Share(this, _open.Add(client, abort, cost));
            }
        }

        displaced?.ForEach(entry => entry.Item());
        return share;
    }

    /// <summary>Closes connections that cost this many bytes, each the newest of the client that then holds the most.</summary>
    public void Displace(long bytes)
    {
        List<Entry> displaced = [];
        lock (_lock)
        {
            var target = _open.Total - bytes;
            while (_open.Total > target && NewestOfLargerHolder(than: 0) is { } newest)
            {
                _open.Remove(newest);
                displaced.Add(newest);
            }

            _capacity = _open.Total;
        }

        displaced.ForEach(entry => entry.Item());
    }

    private Entry? NewestOfLargerHolder(long than) =>
        _open.FindLargest() is { Newest: var newest } largest && largest.Total - newest.Cost >= than ? newest : null;

    private sealed class Share(ConnectionShares owner, Entry entry) : IDisposable
    {
        public void Dispose()
        {
            lock (owner._lock)
            {
                owner._open.Remove(entry);
            }
        }
    }

    private sealed class NoShare : IDisposable
    {
        public void Dispose()
        {
            // It holds nothing.
        }
    }
}
