using System.Buffers;
using System.IO.Compression;
using Konsul.Mesh.Transport.Loops;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;

/// <summary>Compresses one response body, piece by piece. Not thread-safe.</summary>
/// <remarks>
/// Each event loop keeps one encoder for its next response, which saves allocating zlib's state. Other threads keep none, because their
/// number has no fixed bound.
/// </remarks>
internal sealed class GzipWriter(IBufferWriter<byte> output) : IDisposable
{
    /// <summary>About how much native memory an encoder holds.</summary>
    public const int StateBytes = 350 * 1024;

    private const int Level = 2;

    /// <summary>The least output space for one call of the encoder. With only a few bytes, zlib's flush would never finish.</summary>
    private const int MinRoom = 1024;

    [ThreadStatic]
    private static GZipEncoder? _spareOfLoop;

    /// <summary>Null once the body has ended or was abandoned.</summary>
    private GZipEncoder? _encoder = TakeEncoder();

    /// <summary>Holds nothing of the piece back, so a slow response reaches the client as early as it would uncompressed.</summary>
    /// <param name="isLast">Ends the body and releases the encoder.</param>
    public void Write(ReadOnlySpan<byte> piece, bool isLast)
    {
        ObjectDisposedException.ThrowIf(_encoder is null, this);
        OperationStatus status;
        do
        {
            status = _encoder.Compress(piece, output.GetSpan(MinRoom), out var consumed, out var written, isLast);
            output.Advance(written);
            piece = piece[consumed..];
        }
        while (status == OperationStatus.DestinationTooSmall);

        if (isLast)
        {
            Dispose();
            return;
        }

        do
        {
            status = _encoder.Flush(output.GetSpan(MinRoom), out var written);
            output.Advance(written);
        }
        while (status == OperationStatus.DestinationTooSmall);
    }

    /// <summary>Writes nothing, so a body that was abandoned never looks complete.</summary>
    public void Dispose()
    {
        if (EventLoop.Current is not null && _spareOfLoop is null)
        {
            _spareOfLoop = _encoder;
        }
        else
        {
            _encoder?.Dispose();
        }

        _encoder = null;
    }

    private static GZipEncoder TakeEncoder()
    {
        if (_spareOfLoop is not { } spare)
        {
            return new GZipEncoder(Level);
        }

        _spareOfLoop = null;
        spare.Reset();
        return spare;
    }
}
