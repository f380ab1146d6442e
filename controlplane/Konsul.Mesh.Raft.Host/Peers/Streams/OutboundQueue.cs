using Konsul.Mesh.Raft.Host.Peers.Codec;

namespace Konsul.Mesh.Raft.Host.Peers.Streams;

/// <summary>
/// An ordered send queue, limited by count and bytes. Under backlog, a new heartbeat supersedes the oldest of its kind. Overflow is
/// dropped, as Raft allows. Thread-safe, with one reader.
/// </summary>
internal sealed class OutboundQueue(int maxMessages, long maxBytes)
{
    /// <summary>
    /// The backlog at which heartbeats are coalesced. Otherwise a partitioned server would respond to thousands, and each response from a
    /// lagging follower makes the leader send entries.
    /// </summary>
    private const int CoalesceThreshold = 4;

    private readonly object _lock = new();
    private List<Message> _waiting = [];
    private List<Message> _spare = [];
    private long _bytes;

    /// <returns>The number of messages dropped (the new one or an old heartbeat), and whether the new one was queued.</returns>
    public (int Dropped, bool Taken) Add(Message message)
    {
        var size = MessageCodec.SizeOf(message);
        var dropped = 0;
        lock (_lock)
        {
            var isFull = _waiting.Count >= maxMessages || (_bytes + size > maxBytes && _waiting.Count > 0);
            if (isFull || _waiting.Count >= CoalesceThreshold)
            {
                var oldest = message.Type is MessageType.Heartbeat or MessageType.HeartbeatResp ? _waiting.FindIndex(m => m.Type == message.Type) : -1;
                if (oldest >= 0)
                {
                    _bytes -= MessageCodec.SizeOf(_waiting[oldest]);
                    _waiting.RemoveAt(oldest);
                    dropped = 1;
                }
                else if (isFull)
                {
                    return (1, false);
                }
            }

            _waiting.Add(message);
            _bytes += size;
            Monitor.Pulse(_lock);
        }

        return (dropped, true);
    }

    /// <summary>Takes all messages, after waiting up to the timeout for the first. The list is valid until the next call.</summary>
    public List<Message> Take(TimeSpan timeout, CancellationToken cancellationToken)
    {
        using var waking = cancellationToken.UnsafeRegister(static queue => ((OutboundQueue)queue!).WakeReader(), this);
        lock (_lock)
        {
            if (_waiting.Count == 0 && !cancellationToken.IsCancellationRequested)
            {
                Monitor.Wait(_lock, timeout);
            }

            cancellationToken.ThrowIfCancellationRequested();
            _spare.Clear();
            (_waiting, _spare) = (_spare, _waiting);
            _bytes = 0;
            return _spare;
        }
    }

    /// <returns>The number of messages dropped.</returns>
    public int Clear()
    {
        lock (_lock)
        {
            var count = _waiting.Count;
            _waiting.Clear();
            _bytes = 0;
            return count;
        }
    }

    private void WakeReader()
    {
        lock (_lock)
        {
            Monitor.Pulse(_lock);
        }
    }
}
