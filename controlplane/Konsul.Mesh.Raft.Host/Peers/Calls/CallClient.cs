using Konsul.Mesh.Net;
using Konsul.Mesh.Raft.Host.Peers.Streams;

namespace Konsul.Mesh.Raft.Host.Peers.Calls;

/// <summary>Calls to one peer, over a connection that is made when it is first needed or when the peer shows signs of life.</summary>
internal sealed class CallClient(PeerContext context, ulong node, PeerAddress address, CancellationToken stopping)
{
    private readonly Lock _lock = new();
    private readonly ReconnectBackoff _backoff = context.NewBackoff();
    private Task<CallConnection> _connecting = Task.FromCanceled<CallConnection>(new CancellationToken(canceled: true));
    private CallConnection? _open;
    private long _failedAt;
    private TimeSpan _pause;
    private string _failure = "";
    private Task _reading = Task.CompletedTask;

    /// <exception cref="PeerCallException">The RPC failed; the exception indicates whether it may have run.</exception>
    public async Task<ReadOnlyMemory<byte>> CallAsync(ushort kind, ReadOnlyMemory<byte> body, TimeSpan timeout, CancellationToken cancellationToken)
    {
        if (body.Length > context.Options.MaxCallBytes)
        {
            throw new PeerCallException(PeerCallError.TooLarge,
                $"The RPC request is too large: {body.Length} bytes, the limit is {context.Options.MaxCallBytes}.");
        }

        var started = context.Time.GetTimestamp();
        using var deadline = new Deadline(timeout, context.Time, cancellationToken);
        CallConnection? connection = null;
        try
        {
            connection = await ConnectAsync().WaitAsync(deadline.Token);
            return await connection.CallAsync(kind, body, timeout - context.Time.GetElapsedTime(started), deadline.Token);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw connection is null
                ? new PeerCallException(PeerCallError.Unreachable,
                    $"Connecting to server {node:x16} at {address} timed out after {timeout.TotalSeconds:0.###} s.")
                : new PeerCallException(PeerCallError.Timeout, $"Server {node:x16} did not respond within {timeout.TotalSeconds:0.###} s.");
        }
    }

    /// <summary>
    /// Dials immediately once the peer is seen alive, so the first writes forwarded to a new leader do not wait for a handshake.
    /// </summary>
    public void ReconnectNow()
    {
        lock (_lock)
        {
            _pause = TimeSpan.Zero;
            if (_open is not { Ended: false } && _connecting.IsCompleted && !stopping.IsCancellationRequested)
            {
                _connecting = OpenAsync();
            }
        }
    }

    /// <summary>Call after stopping, to wait for the last connection to close.</summary>
    public async Task CompleteAsync()
    {
        await ((Task)_connecting).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _reading;
    }

    private Task<CallConnection> ConnectAsync()
    {
        lock (_lock)
        {
            if (_open is { Ended: false } open)
            {
                return Task.FromResult(open);
            }

            if (_connecting.IsCompleted)
            {
                if (_pause > TimeSpan.Zero && context.Time.GetElapsedTime(_failedAt) < _pause)
                {
                    throw new PeerCallException(PeerCallError.Unreachable, _failure);
                }

                _connecting = OpenAsync();
            }

            return _connecting;
        }
    }

    private async Task<CallConnection> OpenAsync()
    {
        await Task.Yield();
        try
        {
            var session = await context.Dialer.DialAsync(address, node, StreamClass.Call, stopping);
            var connection = new CallConnection(context, session);
            lock (_lock)
            {
                (_open, _pause, _reading) = (connection, TimeSpan.Zero, ReadAsync(connection));
                _backoff.Reset();
            }

            return connection;
        }
        catch (Exception e) when (PeerErrors.IsConnectionEnd(e))
        {
            lock (_lock)
            {
                (_failedAt, _pause) = (context.Time.GetTimestamp(), _backoff.Next());
                _failure = $"RPC to server {node:x16} at {address} failed: {e.Message}";
                throw new PeerCallException(PeerCallError.Unreachable, _failure, e);
            }
        }
    }

    private async Task ReadAsync(CallConnection connection)
    {
        await Task.Yield();
        context.Metrics.Opened(StreamClass.Call);
        await connection.RunAsync(stopping);
        context.Metrics.Closed(StreamClass.Call);
        await connection.DisposeAsync();
    }
}
