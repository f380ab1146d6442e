using Konsul.Mesh.Transport.Sockets;

namespace Konsul.Mesh.Proxy.Core.Listeners;

/// <summary>
/// Counts accepted connections that have not sent a request yet. A drain waits for them, because their clients may already have queued
/// requests that closing would fail.
/// </summary>
internal sealed class PendingConnections
{
    private int _count;

    public int Count => Volatile.Read(ref _count);

    /// <returns>Dispose it when the connection is no longer pending. Disposal is idempotent.</returns>
    public Entry Add() => new(this);

    internal sealed class Entry : IDisposable
    {
        private readonly PendingConnections _all;
        private int _isOver;

        public Entry(PendingConnections all)
        {
            _all = all;
            Interlocked.Increment(ref all._count);
        }

        /// <summary>Null without a memory limit.</summary>
        public SocketStream? Client { get; set; }

        /// <summary>The connection's part of its client's share of the memory.</summary>
        public IDisposable? Share { get; set; }

        /// <summary>The same for a peer, which has only an address until its handshake ends.</summary>
        public IDisposable? HandshakeShare { get; set; }

        public void ReleaseShares()
        {
            Share?.Dispose();
            HandshakeShare?.Dispose();
        }

        public void Dispose()
        {
            if (Volatile.Read(ref _isOver) == 0 && Interlocked.Exchange(ref _isOver, 1) == 0)
            {
                Interlocked.Decrement(ref _all._count);
            }
        }
    }
}
