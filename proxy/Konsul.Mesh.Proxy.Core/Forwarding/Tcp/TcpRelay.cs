using System.Buffers;
using Konsul.Mesh.Proxy.Core.Networking;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Transport.Sockets;
using Prometheus;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Tcp;

/// <summary>
/// Copies between two connections until both directions ended. A FIN is passed on and the other direction continues. A reset is passed on
/// after the data that preceded it. While nothing flows, neither direction holds a buffer.
/// </summary>
internal sealed class TcpRelay : IDisposable
{
    /// <summary>Three TLS records.</summary>
    private const int BufferSize = 48 * 1024;

    /// <summary>After one side has failed, how long the other may go without accepting any of the remaining data.</summary>
    private static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(5);

    private readonly CancellationTokenSource _ended = new();
    private readonly CancellationTokenSource _stalled = new();
    private readonly RelayEnd _client;
    private readonly RelayEnd _upstream;
    private readonly Func<int, CancellationToken, ValueTask>? _pace;
    private volatile bool _isAborted;

    private TcpRelay(Stream client, Stream upstream, Func<int, CancellationToken, ValueTask>? pace) =>
        (_client, _upstream, _pace) = (new RelayEnd(client), new RelayEnd(upstream), pace);

    /// <param name="client">Who opened the connection.</param>
    /// <param name="upstream">Who answers.</param>
    /// <param name="traffic">Counts bytes as they flow.</param>
    /// <param name="cancellation">Resets both.</param>
    /// <param name="pace">Waited for with the number of bytes before they are passed on; null for as fast as can be.</param>
    /// <returns>Bytes, both ways.</returns>
    public static async Task<long> BetweenAsync(
        Stream client, Stream upstream, TcpRecorder? traffic, CancellationToken cancellation,
        Func<int, CancellationToken, ValueTask>? pace = null)
    {
        using var relay = new TcpRelay(client, upstream, pace);
        using var canceled = cancellation.UnsafeRegister(static r => ((TcpRelay)r!).Abort(), relay);
        using var stalled = relay._stalled.Token.UnsafeRegister(static r => ((TcpRelay)r!).Abort(), relay);
        return await relay.RunAsync(traffic).ConfigureAwait(false);
    }

    public void Dispose()
    {
        _stalled.Dispose();
        _ended.Dispose();
    }

    private async Task<long> RunAsync(TcpRecorder? traffic)
    {
        foreach (var connection in new[] { _client.Connection, _upstream.Connection }.OfType<SocketStream>())
        {
            LoopAffinity.Stay(connection);
        }

        var there = CopyAsync(_client, _upstream, traffic?.Received);
        var back = CopyAsync(_upstream, _client, traffic?.Sent);
        var total = (await Task.WhenAll(there, back).ConfigureAwait(false)).Sum();
        if (_isAborted || (!_ended.IsCancellationRequested && (_client.HasWriteFailed || _upstream.HasWriteFailed)))
        {
            // Even if Abort has begun: the caller must not close either side with a FIN before it is done.
            await AbortAfterDrainAsync(_client.HasWriteFailed ? _upstream : _client).ConfigureAwait(false);
        }

        return total;
    }

    private async Task<long> CopyAsync(RelayEnd from, RelayEnd to, Counter.Child? counter)
    {
        var total = 0L;
        var isReset = false;
        try
        {
            await CopyUntilEndAsync(from.Stream, to, Count, _ended.Token).ConfigureAwait(false);
            isReset = !to.HasWriteFailed && await from.WasResetAsync().ConfigureAwait(false);
        }
        catch (Exception e) when (RelayEnd.IsConnectionError(e))
        {
            isReset = true;
        }

        if (!_isAborted && !_ended.IsCancellationRequested)
        {
            await (isReset ? AbortAfterDrainAsync(to) : FinishAsync(to)).ConfigureAwait(false);
        }

        return total;

        void Count(int bytes)
        {
            total += bytes;
            counter?.Inc(bytes);
            if (from.HasWriteFailed)
            {
                RestartDrainTimeout();
            }
        }
    }

    /// <summary>Returns at the end of the input or when a write fails; throws when a read fails.</summary>
    private async Task CopyUntilEndAsync(Stream from, RelayEnd to, Action<int> passed, CancellationToken cancellation)
    {
        var waiting = WaitAsync();
        for (var isEnd = false; !isEnd;)
        {
            await waiting.ConfigureAwait(false);
            var buffer = ArrayPool<byte>.Shared.Rent(BufferSize);
            try
            {
                var count = await from.ReadAsync(buffer.AsMemory(0, BufferSize), cancellation).ConfigureAwait(false);
                isEnd = count == 0;
                try
                {
                    // What is there together goes together.
                    while (!isEnd && (waiting = WaitAsync()).IsCompletedSuccessfully && count < BufferSize)
                    {
                        var read = await from.ReadAsync(buffer.AsMemory(count, BufferSize - count), cancellation).ConfigureAwait(false);
                        (count, isEnd) = (count + read, read == 0);
                    }
                }
                catch (IOException e)
                {
                    // The data before the error is delivered first.
                    waiting = Task.FromException<int>(e);
                }

                if (count == 0)
                {
                    return;
                }

                if (_pace is not null)
                {
                    await _pace(count, cancellation).ConfigureAwait(false);
                }

                if (!await to.TryWriteAsync(buffer.AsMemory(0, count), cancellation).ConfigureAwait(false))
                {
                    return;
                }

                passed(count);
            }
            finally
            {
                ArrayPool<byte>.Shared.Return(buffer);
            }
        }

        Task<int> WaitAsync() => from.ReadAsync(Memory<byte>.Empty, cancellation).AsTask();
    }

    private async Task FinishAsync(RelayEnd to)
    {
        if (!to.CanHalfClose)
        {
            // One end is the end of both.
            await _ended.CancelAsync().ConfigureAwait(false);
            return;
        }

        if (!to.HasWriteFailed)
        {
            await to.ShutdownAsync(_ended.Token).ConfigureAwait(false);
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
            await survivor.DrainAsync(RestartDrainTimeout, _ended.Token).ConfigureAwait(false);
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
