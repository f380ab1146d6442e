using Konsul.Mesh.Transport.Buffers;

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
    private readonly Dictionary<ClientKey, Holder> _holders = [];
    private long _total;
    private long? _capacity;

    /// <summary>The share of a connection that is not tracked.</summary>
    public static IDisposable Untracked { get; } = new NoShare();

    /// <summary>What all connections cost, in bytes.</summary>
    public long Total => Volatile.Read(ref _total);

    /// <summary>The client whose connections cost the most, and their number; null if there are none.</summary>
    public (ClientKey Client, int Connections)? FindLargest()
    {
        lock (_lock)
        {
            return _holders.Count > 0 && _holders.MaxBy(pair => pair.Value.Total) is var (client, holder)
                ? (client, holder.Shares.Count)
                : null;
        }
    }

    /// <summary>What one client's connections cost, in bytes.</summary>
    public long TotalOf(ClientKey client)
    {
        lock (_lock)
        {
            return _holders.GetValueOrDefault(client)?.Total ?? 0;
        }
    }

    /// <param name="cost">In bytes.</param>
    /// <param name="isShort">Whether memory is short.</param>
    /// <param name="abort">Closes the connection when it is displaced.</param>
    /// <returns>To be disposed when the connection ends; null if it is refused.</returns>
    public IDisposable? TryAdd(ClientKey client, int cost, bool isShort, Action abort)
    {
        List<Share>? displaced = null;
        Share? share = null;
        lock (_lock)
        {
            _capacity = isShort ? _capacity ?? _total : null;
            var own = (_holders.GetValueOrDefault(client)?.Total ?? 0) + cost;
            while (_total + cost > _capacity && NewestOfLargerHolder(own) is { } newest)
            {
                Remove(newest);
                (displaced ??= []).Add(newest);
            }

            // The app's own connections may have taken all the memory.
            var isFirst = own == cost && _holders.Count < MinClients;
            if (_capacity is null || _total + cost <= _capacity || isFirst)
            {
                share = Add(client, cost, abort);
            }
        }

        displaced?.ForEach(other => other.Abort());
        return share;
    }

    /// <summary>Closes connections that cost this many bytes, each the newest of the client that then holds the most.</summary>
    public void Displace(long bytes)
    {
        List<Share> displaced = [];
        lock (_lock)
        {
            var target = _total - bytes;
            while (_total > target && NewestOfLargerHolder(than: 0) is { } newest)
            {
                Remove(newest);
                displaced.Add(newest);
            }

            _capacity = _total;
        }

        displaced.ForEach(share => share.Abort());
    }

    private Share? NewestOfLargerHolder(long than) =>
        _holders.Values.MaxBy(holder => holder.Total) is { Shares.Last.Value: var newest } largest && largest.Total - newest.Cost >= than
            ? newest
            : null;

    private Share Add(ClientKey client, int cost, Action abort)
    {
        if (!_holders.TryGetValue(client, out var holder))
        {
            _holders.Add(client, holder = new Holder());
        }

        var share = new Share(this, client, cost, abort);
        share.Node = holder.Shares.AddLast(share);
        holder.Total += cost;
        _total += cost;
        return share;
    }

    private void Remove(Share share)
    {
        lock (_lock)
        {
            if (share.Node is not { List: not null } node)
            {
                return;
            }

            var holder = _holders[share.Client];
            holder.Shares.Remove(node);
            holder.Total -= share.Cost;
            _total -= share.Cost;
            if (holder.Shares.Count == 0)
            {
                _holders.Remove(share.Client);
            }
        }
    }

    private sealed class Holder
    {
        /// <summary>The oldest first.</summary>
        public LinkedList<Share> Shares { get; } = [];

        public long Total { get; set; }
    }

    private sealed class Share(ConnectionShares owner, ClientKey client, int cost, Action abort) : IDisposable
    {
        public ClientKey Client => client;

        public int Cost => cost;

        public LinkedListNode<Share>? Node { get; set; }

        public void Abort() => abort();

        public void Dispose() => owner.Remove(this);
    }

    private sealed class NoShare : IDisposable
    {
        public void Dispose()
        {
            // It holds nothing.
        }
    }
}
