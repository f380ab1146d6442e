using System.Buffers;
using System.Net.Security;
using System.Net.Sockets;
using Konsul.Mesh.Proxy.Core.Networking;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Transport.Mux;
using Prometheus;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Tcp;

/// <summary>
/// Copies between two connections until both directions ended. An end in one direction is passed on and the other one goes on (a client
/// that shut down sending still reads). While nothing flows, neither direction holds a buffer.
/// </summary>
internal static class TcpRelay
{
    /// <summary>Three TLS records.</summary>
    private const int BufferSize = 48 * 1024;

    /// <param name="client">Who opened the connection.</param>
    /// <param name="upstream">Who answers.</param>
    /// <param name="traffic">Counts bytes as they flow.</param>
    /// <param name="cancellation">Ends both.</param>
    /// <param name="pace">Waited for with the number of bytes before they are passed on; null for as fast as can be.</param>
    /// <returns>Bytes, both ways.</returns>
    public static async Task<long> BetweenAsync(
        Stream client, Stream upstream, TcpRecorder? traffic, CancellationToken cancellation, Func<int, CancellationToken, ValueTask>? pace = null)
    {
        foreach (var end in new[] { client, upstream }.OfType<NetworkStream>())
        {
            LoopAffinity.Stay(end);
        }

        using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var there = CopyAsync(client, upstream, traffic?.Received, pace, ended);
        var back = CopyAsync(upstream, client, traffic?.Sent, pace, ended);
        return (await Task.WhenAll(there, back).ConfigureAwait(false)).Sum();
    }

    private static async Task<long> CopyAsync(
        Stream from, Stream to, Counter.Child? counter, Func<int, CancellationToken, ValueTask>? pace, CancellationTokenSource ended)
    {
        var total = 0L;
        try
        {
            await CopyUntilEndAsync(from, to, Count, pace, ended.Token).ConfigureAwait(false);
            if (!await TryEndSendingAsync(to).ConfigureAwait(false))
            {
                // This kind of stream cannot say "no more" and go on: one end is the end of both.
                await ended.CancelAsync().ConfigureAwait(false);
            }
        }
        catch (Exception e) when (e is IOException or SocketException or ObjectDisposedException or OperationCanceledException)
        {
            await ended.CancelAsync().ConfigureAwait(false);
        }

        return total;

        void Count(int bytes)
        {
            total += bytes;
            counter?.Inc(bytes);
        }
    }

    private static async Task CopyUntilEndAsync(
        Stream from, Stream to, Action<int> passed, Func<int, CancellationToken, ValueTask>? pace, CancellationToken cancellation)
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
                while (!isEnd)
                {
                    waiting = WaitAsync();
                    if (count == BufferSize || !waiting.IsCompletedSuccessfully)
                    {
                        break;
                    }

                    // What is there together goes together.
                    var read = await from.ReadAsync(buffer.AsMemory(count, BufferSize - count), cancellation).ConfigureAwait(false);
                    isEnd = read == 0;
                    count += read;
                }

                if (count == 0)
                {
                    return;
                }

                if (pace is not null)
                {
                    await pace(count, cancellation).ConfigureAwait(false);
                }

                await to.WriteAsync(buffer.AsMemory(0, count), cancellation).ConfigureAwait(false);
                passed(count);
            }
            finally
            {
                ArrayPool<byte>.Shared.Return(buffer);
            }
        }

        Task<int> WaitAsync() => from.ReadAsync(Memory<byte>.Empty, cancellation).AsTask();
    }

    private static async ValueTask<bool> TryEndSendingAsync(Stream stream)
    {
        switch (stream)
        {
            case UpgradedStream upgraded:
                await upgraded.FlushAsync().ConfigureAwait(false);
                return await TryEndSendingAsync(upgraded.Below).ConfigureAwait(false);
            case SslStream tls:
                await tls.ShutdownAsync().ConfigureAwait(false);
                return true;
            case MuxStream link:
                link.End();
                return true;
            case NetworkStream plain:
                plain.Socket.Shutdown(SocketShutdown.Send);
                return true;
            default:
                return false;
        }
    }
}
