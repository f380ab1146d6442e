using System.Buffers;
using System.IO.Pipelines;

namespace Konsul.Mesh.Raft.Host.Peers.Codec;

/// <summary>Reads frames from a stream, buffering at most one frame plus read-ahead.</summary>
internal sealed class FrameReader(Stream stream)
{
    private const int BufferSize = 32 * 1024;
    private readonly PipeReader _pipe = PipeReader.Create(stream, new StreamPipeReaderOptions(bufferSize: BufferSize, leaveOpen: true));
    private SequencePosition? _end;

    public FrameKind Kind { get; private set; }

    /// <summary>Valid until the next read.</summary>
    public ReadOnlySequence<byte> Body { get; private set; }

    /// <returns>False when the stream ended between two frames.</returns>
    /// <exception cref="PeerProtocolException">The frame is malformed or too large.</exception>
    public async ValueTask<bool> ReadAsync(int maxBody, CancellationToken cancellationToken)
    {
        if (_end is { } end)
        {
            _pipe.AdvanceTo(end);
            (_end, Body) = (null, default);
        }

        while (true)
        {
            var result = await _pipe.ReadAsync(cancellationToken);
            var buffer = result.Buffer;
            if (Frame.TryRead(ref buffer, maxBody, out var kind, out var body))
            {
                (Kind, Body, _end) = (kind, body, buffer.Start);
                return true;
            }

            if (result.IsCompleted)
            {
                return buffer.IsEmpty ? false : throw new PeerProtocolException(PeerFault.CutOff, $"The stream ended {buffer.Length} bytes into a frame.");
            }

            _pipe.AdvanceTo(buffer.Start, buffer.End);
        }
    }

    /// <exception cref="PeerProtocolException">The stream ended, or the frame has another kind.</exception>
    public async ValueTask ExpectAsync(FrameKind kind, int maxBody, CancellationToken cancellationToken)
    {
        if (!await ReadAsync(maxBody, cancellationToken))
        {
            throw new PeerProtocolException(PeerFault.CutOff, $"The stream ended while waiting for a {kind} frame.");
        }

        if (Kind != kind)
        {
            throw new PeerProtocolException(PeerFault.UnknownFrame, $"Expected a {kind} frame, got frame type {(byte)Kind}.");
        }
    }

    /// <summary>Releases the buffers. No read may be in progress.</summary>
    public void Close() => _pipe.Complete();
}
