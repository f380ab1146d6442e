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
        private TaskCompletionSource? _disposed;
        private int _isOver;

        public Entry(PendingConnections all)
        {
            _all = all;
            Interlocked.Increment(ref all._count);
        }

        /// <summary>What the connection holds of a memory limit; null without one.</summary>
        public GatedConnection? Gated { get; set; }

        /// <summary>To be called before the entry is shared.</summary>
        public Task WhenDisposed() => (_disposed ??= new TaskCompletionSource()).Task;

        public void Dispose()
        {
            if (Volatile.Read(ref _isOver) == 0 && Interlocked.Exchange(ref _isOver, 1) == 0)
            {
                Interlocked.Decrement(ref _all._count);
                _disposed?.SetResult();
            }
        }
    }
}
