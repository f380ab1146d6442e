using Konsul.Mesh.Proxy.Core.AccessLogs;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Loops;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Tcp;

/// <summary>
/// Copies between two connections until both directions ended. A FIN is passed on and the other direction continues. A reset is passed on
/// after the data that preceded it. While nothing flows, neither direction holds a buffer.
/// </summary>
internal sealed class TcpRelay : IDisposable
{
    /// <summary>After one side has failed, how long the other may go without accepting any of the remaining data.</summary>
    private static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(5);

    private readonly CancellationTokenSource _ended = new();
    private readonly CancellationTokenSource _stalled = new();
    private readonly RelayEnd _client;
    private readonly RelayEnd _upstream;
    private readonly BufferBudget _budget;
    private readonly Func<int, CancellationToken, ValueTask>? _pace;
    private volatile bool _isAborted;
    private volatile bool _hasClientEnded;

    private TcpRelay(Stream client, Stream upstream, BufferBudget budget, Func<int, CancellationToken, ValueTask>? pace)
    {
        _client = new RelayEnd(client);
        _upstream = new RelayEnd(upstream);
        _budget = budget;
        _pace = pace;
    }

    /// <param name="traffic">Counts bytes as they flow.</param>
    /// <param name="cancellation">Resets both.</param>
    /// <param name="pace">Awaited with the byte count before each write; null for no throttling.</param>
    /// <returns>The bytes relayed in both directions.</returns>
    public static async Task<long> BetweenAsync(
        Stream client, Stream upstream, BufferBudget budget, IRelayTraffic? traffic, CancellationToken cancellation,
        Func<int, CancellationToken, ValueTask>? pace = null)
    {
        using var relay = new TcpRelay(client, upstream, budget, pace);
        using var canceled = cancellation.UnsafeRegister(static r => ((TcpRelay)r!).Abort(), relay);
        using var stalled = relay._stalled.Token.UnsafeRegister(static r => ((TcpRelay)r!).Abort(), relay);
        var (near, far) = (relay._client, relay._upstream);
        traffic?.Establish();
        near.StayOnLoop();
        far.StayOnLoop();
        var (there, back) = (relay.CopyAsync(near, far, traffic), relay.CopyAsync(far, near, traffic));
        var total = 0L;
        try
        {
            total += await there;
        }
        finally
        {
            total += await back;
        }

        if (relay._isAborted || (!relay._ended.IsCancellationRequested && (near.HasWriteFailed || far.HasWriteFailed)))
        {
            // Even if Abort has begun: the caller must not close either side with a FIN before it is done.
            await relay.AbortAfterDrainAsync(near.HasWriteFailed ? far : near);
        }

        return total;
    }

    public void Dispose()
    {
        _stalled.Dispose();
        _ended.Dispose();
    }

    /// <returns>The bytes that were delivered.</returns>
    private async PooledTask<long> CopyAsync(RelayEnd from, RelayEnd to, IRelayTraffic? traffic)
    {
        var total = 0L;
        bool isReset;

        // If a reset cancels both ends, they need no token: only an abort ends such a relay early, and an abort resets them.
        var cancellation = from.IsCanceledByReset && to.IsCanceledByReset ? default : _ended.Token;
        try
        {
            // A rate limit would turn large chunks into long pauses.
            using var reader = from.CreateReader(to, isClient: from == _client, maySplice: _pace is null, _budget);
            while (await reader.ReadAsync(cancellation) is > 0 and var count)
            {
                traffic?.Inspect(reader.Chunk, isFromClient: from == _client);
                if (_pace is not null)
                {
                    await _pace(count, _ended.Token);
                }

                if (!await to.TryWriteAsync(reader, cancellation))
                {
                    break;
                }

                total += count;
                if (from == _client)
                {
                    traffic?.AddReceived(count);
                }
                else
                {
                    traffic?.AddSent(count);
                }

                if (from.HasWriteFailed)
                {
                    RestartDrainTimeout();
                }
            }

            isReset = !to.HasWriteFailed && await from.WasResetAsync();
        }
        catch (Exception e) when (RelayEnd.IsConnectionError(e))
        {
            isReset = true;
        }

        if (!_isAborted && !_ended.IsCancellationRequested)
        {
            // A copy also ends when its receiver is gone, which says nothing about its sender.
            if (isReset || !to.HasWriteFailed)
            {
                RecordEnd(from, isReset, traffic);
            }

            await (isReset ? AbortAfterDrainAsync(to) : FinishAsync(to));
        }

        return total;
    }

    private void RecordEnd(RelayEnd sender, bool isReset, IRelayTraffic? traffic)
    {
        if (sender == _client)
        {
            _hasClientEnded = true;
            return;
        }

        traffic?.RecordUpstreamEnd(isReset, isExpected: _hasClientEnded || _client.IsDraining || _upstream.IsDraining);
    }

    private async Task FinishAsync(RelayEnd to)
    {
        if (!to.CanHalfClose)
        {
            // Without half-close, the end of one direction ends both.
            await _ended.CancelAsync();
            return;
        }

        if (!to.HasWriteFailed)
        {
            await to.ShutdownAsync(_ended.Token);
        }

        if (to.HasWriteFailed)
        {
            // The other direction continues: a peer that refuses an upload has usually sent the reason.
            RestartDrainTimeout();
        }
    }

    private async Task AbortAfterDrainAsync(RelayEnd survivor)
    {
        if (!_isAborted)
        {
            RestartDrainTimeout();
            await survivor.DrainAsync(RestartDrainTimeout, _ended.Token);
        }

        Abort();
    }

    private void RestartDrainTimeout() => _stalled.CancelAfter(DrainTimeout);

    private void Abort()
    {
        _isAborted = true;
        _client.Reset();
        _upstream.Reset();
        try
        {
            _ended.Cancel();
        }
        catch (ObjectDisposedException)
        {
            // The resets have ended the relay on this very thread.
        }
    }
}
