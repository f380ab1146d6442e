using System.Diagnostics.CodeAnalysis;
using Konsul.Mesh.Transport.Streams;

namespace Konsul.Mesh.Proxy.Control;

/// <summary>Tracks when the connections to a server last received bytes, which tells a slow server from a dead one. Thread-safe.</summary>
[SuppressMessage("Design", "CA1001", Justification = "The source has no timer or wait handle.")]
internal sealed class LinkActivity(TimeProvider time)
{
    private readonly CancellationTokenSource _aborted = new();
    private long _lastReceived;
    private int _connections;

    /// <summary>How long the open connections have received nothing; zero without one.</summary>
    public TimeSpan Silence => Volatile.Read(ref _connections) > 0 ? time.GetElapsedTime(LastReceived) : TimeSpan.Zero;

    /// <summary>A timestamp of <see cref="ServerPool.TransportTime"/>; 0 before the first handshake.</summary>
    public long LastReceived => Volatile.Read(ref _lastReceived);

    /// <summary>Wraps a connection that has completed its handshake.</summary>
    public Stream Track(Stream connection)
    {
        Received();
        Interlocked.Increment(ref _connections);
        return new TrackedStream(connection, this);
    }

    /// <summary>Closes the connections, which fails their requests in flight.</summary>
    public void Abort() => _aborted.Cancel();

    /// <summary>Cancels <paramref name="request"/> once nothing was received for <paramref name="timeout"/>, counted from now.</summary>
    /// <returns>Dispose it, asynchronously, before <paramref name="request"/>.</returns>
    public IAsyncDisposable CancelOnSilence(CancellationTokenSource request, TimeSpan timeout)
    {
        var started = time.GetTimestamp();
        return time.CreateTimer(Check, null, timeout, TimeSpan.FromMilliseconds(250));

        void Check(object? state)
        {
            if (LastReceived < started || time.GetElapsedTime(LastReceived) >= timeout)
                request.Cancel();
        }
    }

    private void Received() => Volatile.Write(ref _lastReceived, time.GetTimestamp());

    private sealed class TrackedStream(Stream inner, LinkActivity activity) : DuplexStream
    {
        private readonly CancellationTokenRegistration _abort = activity._aborted.Token.Register(inner.Dispose);
        private int _isDisposed;

        public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            var read = await inner.ReadAsync(buffer, cancellationToken);
            if (read > 0)
                activity.Received();
            return read;
        }

        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
            inner.WriteAsync(buffer, cancellationToken);

        public override Task FlushAsync(CancellationToken cancellationToken) => inner.FlushAsync(cancellationToken);

        protected override void Dispose(bool disposing)
        {
            if (disposing && Interlocked.Exchange(ref _isDisposed, 1) == 0)
            {
                Interlocked.Decrement(ref activity._connections);
                _abort.Unregister();
                inner.Dispose();
            }

            base.Dispose(disposing);
        }
    }
}
