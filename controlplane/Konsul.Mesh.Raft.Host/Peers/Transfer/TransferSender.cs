using Konsul.Mesh.Raft.Host.Format;
using Konsul.Mesh.Raft.Host.Peers.Codec;
using Konsul.Mesh.Raft.Host.Peers.Handshake;
using Konsul.Mesh.Raft.Host.Peers.Streams;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Raft.Host.Peers.Transfer;

/// <summary>
/// Sends one snapshot, reconnecting and resuming at the receiver's offset until it completes, the receiver fails, or the progress timeout
/// expires.
/// </summary>
internal sealed class TransferSender(PeerContext context, ulong node, PeerAddress address, Message message) : IDisposable
{
    private readonly CancellationTokenSource _progressTimeout = new(context.Options.SnapshotProgressTimeout, context.Time);
    private readonly TransferThrottle _pace = new(context.Options.SnapshotBytesPerSecond, context.Time);
    private readonly ReconnectBackoff _backoff = context.NewBackoff();

    /// <summary>The highest offset acknowledged, for detecting progress.</summary>
    private long _held = -1;

    /// <returns>Whether the receiver has it.</returns>
    /// <exception cref="OperationCanceledException"><paramref name="stopping"/>.</exception>
    public async Task<bool> RunAsync(CancellationToken stopping)
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(stopping, _progressTimeout.Token);
        try
        {
            var offer = await context.Source.DescribeAsync(message.Snapshot!, either.Token);
            while (true)
            {
                if (await TryOnceAsync(offer, either.Token) is { } result)
                {
                    return result == TransferResult.Completed;
                }

                await Task.Delay(_backoff.Next(), context.Time, either.Token);
            }
        }
        catch (OperationCanceledException) when (!stopping.IsCancellationRequested)
        {
            context.Logger.LogWarning(
                "Aborted sending snapshot {Index} to server {Node:x16}: no progress for {Timeout}",
                message.Snapshot!.Index,
                node,
                context.Options.SnapshotProgressTimeout);
            return false;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            context.Logger.LogError(
                "Cannot read snapshot {Index} to send to server {Node:x16}: {Reason}", message.Snapshot!.Index, node, e.Message);
            return false;
        }
    }

    public void Dispose() => _progressTimeout.Dispose();

    /// <returns>Null if the connection closed and the transfer can be retried.</returns>
    private async Task<TransferResult?> TryOnceAsync(SnapshotOffer offer, CancellationToken cancellationToken)
    {
        PeerSession session;
        try
        {
            session = await context.Dialer.DialAsync(address, node, StreamClass.Snapshot, cancellationToken);
        }
        catch (IOException e)
        {
            context.Logger.LogDebug("Cannot open a snapshot stream to server {Node:x16}: {Reason}", node, e.Message);
            return null;
        }

        using (session)
        using (cancellationToken.Register(session.Close))
        using (var writer = new FrameWriter(session.Stream, context.Time, context.Options.SnapshotProgressTimeout))
        {
            context.Metrics.Opened(StreamClass.Snapshot);
            try
            {
                return await SendAsync(offer, session.Reader, writer, cancellationToken);
            }
            catch (Exception e) when (e is not SourceFailedException && PeerErrors.IsConnectionEnd(e))
            {
                cancellationToken.ThrowIfCancellationRequested();
                context.Logger.LogInformation("The snapshot stream to server {Node:x16} closed: {Reason}", node, e.Message);
                return null;
            }
            finally
            {
                context.Metrics.Closed(StreamClass.Snapshot);
            }
        }
    }

    private async Task<TransferResult> SendAsync(SnapshotOffer offer, FrameReader reader, FrameWriter writer, CancellationToken cancellationToken)
    {
        TransferFrames.WriteBegin(writer.Buffer, offer, message with { Snapshot = offer.Snapshot });
        await writer.FlushAsync();
        if (await ReadResponseAsync(reader, FrameKind.TransferResume, offer, cancellationToken) is { } early)
        {
            return early;
        }

        var offset = TransferFrames.ReadOffset(reader.Body);
        await using var stream = await FromSourceAsync(() => context.Source.OpenAsync(offer, offset, cancellationToken));
        var chunk = new byte[context.Options.SnapshotChunkBytes];
        for (var unacknowledged = 0; offset < offer.Length || unacknowledged > 0;)
        {
            if (offset == offer.Length || unacknowledged >= context.Options.SnapshotWindow)
            {
                if (await ReadResponseAsync(reader, FrameKind.TransferAck, offer, cancellationToken) is { } result)
                {
                    return result;
                }

                unacknowledged--;
                continue;
            }

            var count = (int)Math.Min(chunk.Length, offer.Length - offset);
            await FromSourceAsync(async () =>
            {
                // A read may return less than asked for (openraft ffae5224).
                await stream.ReadExactlyAsync(chunk.AsMemory(0, count), cancellationToken);
                return 0;
            });
            TransferFrames.WriteChunk(writer.Buffer, offset, Checksum.Crc32C(chunk.AsSpan(0, count)), chunk.AsSpan(0, count));
            await writer.FlushAsync();
            context.Metrics.SnapshotSent(node, count);
            offset += count;
            unacknowledged++;
            await _pace.WaitAsync(count, cancellationToken);
        }

        return await ReadResponseAsync(reader, FrameKind.TransferDone, offer, cancellationToken)
            ?? throw new PeerProtocolException(PeerFault.Malformed, "The snapshot transfer ended without a result.");
    }

    /// <returns>The transfer's result if the receiver sent one; null if the expected frame was read.</returns>
    private async Task<TransferResult?> ReadResponseAsync(
        FrameReader reader, FrameKind kind, SnapshotOffer offer, CancellationToken cancellationToken)
    {
        if (!await reader.ReadAsync(TransferFrames.MaxResponseBytes, cancellationToken))
        {
            throw new PeerProtocolException(PeerFault.CutOff, "The receiver closed the stream.");
        }

        if (reader.Kind == FrameKind.TransferDone)
        {
            var result = TransferFrames.ReadDone(reader.Body);
            return result == TransferResult.Completed && kind != FrameKind.TransferDone
                ? throw new PeerProtocolException(PeerFault.Malformed, "The receiver reported success before the transfer was complete.")
                : result;
        }

        if (reader.Kind != kind)
        {
            throw new PeerProtocolException(PeerFault.UnknownFrame, $"Expected a {kind} frame, got frame type {(byte)reader.Kind}.");
        }

        var held = TransferFrames.ReadOffset(reader.Body);
        if (held < 0 || held > offer.Length)
        {
            throw new PeerProtocolException(PeerFault.Malformed,
                $"The receiver reported an invalid offset {held} in a snapshot of {offer.Length} bytes.");
        }

        if (held > _held)
        {
            _held = held;
            _backoff.Reset();
            _progressTimeout.CancelAfter(context.Options.SnapshotProgressTimeout);
        }

        return null;
    }

    private static async ValueTask<T> FromSourceAsync<T>(Func<ValueTask<T>> read)
    {
        try
        {
            return await read();
        }
        catch (IOException e)
        {
            throw new SourceFailedException(e);
        }
    }

    /// <summary>A local file error, which reconnecting cannot fix.</summary>
    private sealed class SourceFailedException(IOException inner) : IOException(inner.Message, inner);
}
