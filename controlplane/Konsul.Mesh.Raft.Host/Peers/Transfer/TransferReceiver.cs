using System.Buffers;
using Konsul.Mesh.Net;
using Konsul.Mesh.Raft.Host.Format;
using Konsul.Mesh.Raft.Host.Peers.Codec;
using Konsul.Mesh.Raft.Host.Peers.Handshake;
using Konsul.Mesh.Raft.Host.Peers.Streams;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Raft.Host.Peers.Transfer;

/// <summary>
/// Receives snapshots one at a time. An offer preempts the current transfer, whose sender may have died, unless that transfer has a later
/// term: otherwise two servers that both claim leadership would preempt each other forever.
/// </summary>
internal sealed class TransferReceiver(PeerContext context) : IDisposable
{
    private readonly SemaphoreSlim _turn = new(1);
    private readonly Lock _lock = new();
    private CancellationTokenSource? _current;
    private ulong _term;

    public void Dispose() => _turn.Dispose();

    /// <summary>Returns when the transfer succeeds or fails.</summary>
    /// <exception cref="PeerProtocolException">The peer broke the protocol.</exception>
    public async Task RunAsync(PeerSession session, CancellationToken stopping)
    {
        using var writer = new FrameWriter(session.Stream, context.Time, context.Options.SendTimeout);
        using var transfer = CancellationTokenSource.CreateLinkedTokenSource(stopping);
        var limit = TransferFrames.BeginHeader + context.Options.Messages.MaxFrameBytes;
        await session.Reader.ExpectAsync(FrameKind.TransferBegin, limit, stopping);
        var (offer, message) = ReadOffer(session);
        if (!TryBegin(transfer, message.Term))
        {
            await GiveUpAsync(session.Reader, writer, stopping);
            return;
        }

        try
        {
            await _turn.WaitAsync(transfer.Token);
            try
            {
                await ReceiveAsync(session, offer, writer, transfer.Token);
                await context.Handler.OnMessageAsync(message, transfer.Token);
            }
            finally
            {
                _turn.Release();
            }
        }
        finally
        {
            lock (_lock)
            {
                _current = _current == transfer ? null : _current;
            }
        }

        await writer.WriteAsync(FrameKind.TransferDone, [(byte)TransferResult.Completed]);

        // The sender closes; a reset by us could overtake the result.
        await session.Reader.ReadAsync(0, stopping);
    }

    private bool TryBegin(CancellationTokenSource transfer, ulong term)
    {
        lock (_lock)
        {
            if (term < context.Handler.CurrentTerm || (_current is not null && term < _term))
            {
                return false;
            }

            _current?.Cancel();
            (_current, _term) = (transfer, term);
            return true;
        }
    }

    private (SnapshotOffer Offer, Message Message) ReadOffer(PeerSession session)
    {
        var (length, hash, body) = TransferFrames.ReadBegin(session.Reader.Body);
        var message = context.Codec.DecodeBody(body, context.Handler.CurrentTerm);
        MessageReceiver.CheckEnds(message, session.Peer.NodeId, context.Self().NodeId);
        return message.Type == MessageType.Snap && length > 0
            ? (new SnapshotOffer(message.Snapshot!, length, hash), message)
            : throw new PeerProtocolException(PeerFault.Malformed,
                $"Invalid snapshot transfer: {length} bytes, message type {message.Type}.");
    }

    private async Task ReceiveAsync(PeerSession session, SnapshotOffer offer, FrameWriter writer, CancellationToken cancellationToken)
    {
        try
        {
            if (offer.Length > context.Options.MaxSnapshotBytes)
            {
                throw new SinkFailedException(new IOException(
                    $"The snapshot is too large: {offer.Length} bytes, the limit is {context.Options.MaxSnapshotBytes}."));
            }

            var offset = await ToSinkAsync(() => context.Sink.BeginAsync(session.Peer.NodeId, offer, cancellationToken));
            TransferFrames.WriteOffset(writer.Buffer, FrameKind.TransferResume, offset);
            await writer.FlushAsync();
            var chunk = new ArrayBufferWriter<byte>();
            while (offset < offer.Length)
            {
                offset = await ReceiveChunkAsync(session.Reader, offer, offset, chunk, cancellationToken);
                TransferFrames.WriteOffset(writer.Buffer, FrameKind.TransferAck, offset);
                await writer.FlushAsync();
            }

            await ToSinkAsync(async () =>
            {
                await context.Sink.CompleteAsync(cancellationToken);
                return 0;
            });
        }
        catch (SinkFailedException e)
        {
            context.Logger.LogError(e.InnerException,
                "Failed to receive snapshot {Index} from server {Node:x16}", offer.Snapshot.Index, session.Peer.NodeId);
            await GiveUpAsync(session.Reader, writer, cancellationToken);
            throw;
        }
    }

    /// <summary>
    /// Reports failure and drains chunks in flight. Closing with unread data sends a reset, which could overtake the result (hashicorp/raft
    /// ec99ca3).
    /// </summary>
    private async Task GiveUpAsync(FrameReader reader, FrameWriter writer, CancellationToken cancellationToken)
    {
        await writer.WriteAsync(FrameKind.TransferDone, [(byte)TransferResult.Failed]);
        using var deadline = new Deadline(context.Options.SendTimeout, context.Time, cancellationToken);
        while (await reader.ReadAsync(context.Options.Messages.MaxFrameBytes, deadline.Token))
        {
            cancellationToken.ThrowIfCancellationRequested();
        }
    }

    /// <param name="buffer">Reused, because every few arrays of a chunk's size would start a full garbage collection.</param>
    private async Task<long> ReceiveChunkAsync(
        FrameReader reader, SnapshotOffer offer, long expected, ArrayBufferWriter<byte> buffer, CancellationToken cancellationToken)
    {
        await reader.ExpectAsync(FrameKind.TransferChunk, context.Options.Messages.MaxFrameBytes, cancellationToken);
        var (offset, crc, received) = TransferFrames.ReadChunk(reader.Body);
        var bytes = buffer.GetMemory((int)received.Length)[..(int)received.Length];
        received.CopyTo(bytes.Span);
        if (offset != expected || bytes.Length == 0 || bytes.Length > offer.Length - offset)
        {
            throw new PeerProtocolException(PeerFault.Malformed,
                $"Unexpected chunk of {bytes.Length} bytes at offset {offset}; received {expected} of {offer.Length} bytes so far.");
        }

        if (Checksum.Crc32C(bytes.Span) != crc)
        {
            throw new PeerProtocolException(PeerFault.BadChecksum, $"Checksum mismatch in the chunk at offset {offset}.");
        }

        await ToSinkAsync(async () =>
        {
            await context.Sink.WriteAsync(offset, bytes, crc, cancellationToken);
            return 0;
        });
        return offset + bytes.Length;
    }

    private static async ValueTask<T> ToSinkAsync<T>(Func<ValueTask<T>> write)
    {
        try
        {
            return await write();
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            throw new SinkFailedException(e);
        }
    }

    /// <summary>A local disk error, as opposed to a connection error.</summary>
    private sealed class SinkFailedException(Exception inner) : IOException(inner.Message, inner);
}
