using Microsoft.AspNetCore.Connections;

namespace Konsul.Mesh.Server.Http.Protection;

/// <summary>
/// Admits TLS handshakes a few at a time. When the proxies of a lost server arrive all at once, unlimited handshakes would
/// starve the established connections, whose proxies would then time out and reconnect too. Thread-safe.
/// </summary>
/// <remarks>
/// The newest goes first (LIFO): under overload the oldest is about to time out, and its handshake would be wasted. Clients that stall
/// cannot block the others for long: each expired permit raises the limit by one, until the queue is empty.
/// </remarks>
internal sealed class HandshakeLimiter(int limit, TimeProvider time)
{
    public static readonly TimeSpan Expiry = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private readonly LinkedList<TaskCompletionSource> _waiting = new();
    private int _running;
    private int _extra;

    /// <summary>Call it after the ClientHello. The permit is held until <see cref="Leave"/> or the end of the connection.</summary>
    public async Task EnterAsync(ConnectionContext connection, CancellationToken cancellationToken)
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, connection.ConnectionClosed);
        var permit = await AcquireAsync(either.Token);
        connection.Items[this] = permit;
        connection.ConnectionClosed.Register(permit.Dispose);
    }

    public void Leave(ConnectionContext connection) => ((IDisposable)connection.Items[this]!).Dispose();

    public async Task<IDisposable> AcquireAsync(CancellationToken cancellationToken)
    {
        var turn = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var node = new LinkedListNode<TaskCompletionSource>(turn);
        lock (_lock)
        {
            _waiting.AddFirst(node);
            Admit();
        }

        using (cancellationToken.Register(() => Cancel(node, cancellationToken)))
            await turn.Task;
        return new Permit(this, time);
    }

    private void Cancel(LinkedListNode<TaskCompletionSource> node, CancellationToken cancellationToken)
    {
        lock (_lock)
        {
            if (node.Value.TrySetCanceled(cancellationToken))
                _waiting.Remove(node);
        }
    }

    private void Release(bool hasExpired)
    {
        lock (_lock)
        {
            _running--;
            _extra += hasExpired ? 1 : 0;
            Admit();
        }
    }

    private void Admit()
    {
        for (; _running < limit + _extra && _waiting.First is { } next; _running++)
        {
            _waiting.Remove(next);
            next.Value.SetResult();
        }

        // Release unused extra slots.
        _extra = Math.Clamp(_running - limit + 1, 0, _extra);
    }

    private sealed class Permit : IDisposable
    {
        private readonly ITimer _expiry;
        private HandshakeLimiter? _owner;

        public Permit(HandshakeLimiter owner, TimeProvider time)
        {
            _owner = owner;
            _expiry = time.CreateTimer(_ => Release(hasExpired: true), null, Expiry, Timeout.InfiniteTimeSpan);
        }

        public void Dispose()
        {
            _expiry.Dispose();
            Release(hasExpired: false);
        }

        private void Release(bool hasExpired) => Interlocked.Exchange(ref _owner, null)?.Release(hasExpired);
    }
}
