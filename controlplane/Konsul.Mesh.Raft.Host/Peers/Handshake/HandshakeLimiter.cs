using System.Net;

namespace Konsul.Mesh.Raft.Host.Peers.Handshake;

/// <summary>
/// Limits concurrent unauthenticated connections. At the limit, the address that has the most of them loses its oldest. However many
/// connections one host opens and leaves unfinished, the handshake of a peer on another host keeps its place.
/// </summary>
internal sealed class HandshakeLimiter(int capacity)
{
    private readonly Lock _lock = new();
    private readonly LinkedList<Entry> _inside = [];

    public int Count
    {
        get
        {
            lock (_lock)
            {
                return _inside.Count;
            }
        }
    }

    /// <param name="handshake">Canceled on eviction.</param>
    /// <returns>Releases the slot when disposed.</returns>
    public IDisposable Enter(IPAddress client, CancellationTokenSource handshake)
    {
        CancellationTokenSource? evicted = null;
        LinkedListNode<Entry> place;
        lock (_lock)
        {
            place = _inside.AddLast(new Entry(client, handshake));
            if (_inside.Count > capacity)
            {
                // Groups keep the order of arrival, so of equally large ones the first has the oldest connection.
                var oldest = _inside.GroupBy(entry => entry.Client).MaxBy(group => group.Count())!.First();
                _inside.Remove(oldest);
                evicted = oldest.Handshake;
            }
        }

        try
        {
            evicted?.Cancel();
        }
        catch (ObjectDisposedException)
        {
            // The handshake has just finished.
        }

        return new Place(this, place);
    }

    private sealed record Entry(IPAddress Client, CancellationTokenSource Handshake);

    private sealed class Place(HandshakeLimiter gate, LinkedListNode<Entry> node) : IDisposable
    {
        public void Dispose()
        {
            lock (gate._lock)
            {
                if (node.List is not null)
                {
                    gate._inside.Remove(node);
                }
            }
        }
    }
}
