using System.IO.Compression;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;

/// <summary>Compresses one response body, piece by piece. Not thread-safe.</summary>
/// <param name="output">Not owned.</param>
internal sealed class GzipEncoder(Stream output) : IDisposable
{
    /// <summary>About how much native memory zlib holds until the body has ended.</summary>
    public const int StateBytes = 350 * 1024;

    private static readonly ZLibCompressionOptions Options = new() { CompressionLevel = 2 };

    private readonly GZipStream _gzip = new(output, Options, leaveOpen: true);
    private bool _isEmpty = true;

    /// <summary>RFC 1952: the header, an empty final block, and a checksum and length of zero.</summary>
    private static ReadOnlySpan<byte> EmptyMember => [0x1F, 0x8B, 8, 0, 0, 0, 0, 0, 0, 0xFF, 3, 0, 0, 0, 0, 0, 0, 0, 0, 0];

    /// <summary>Holds nothing of the piece back, so a slow response reaches the client as early as it would uncompressed.</summary>
    /// <param name="isLast">Ends the body and frees zlib's state.</param>
    public void Write(ReadOnlySpan<byte> piece, bool isLast)
    {
        if (!piece.IsEmpty)
        {
            _gzip.Write(piece);
            _isEmpty = false;
        }

        if (!isLast)
        {
            _gzip.Flush();
            return;
        }

        _gzip.Dispose();
        if (_isEmpty)
        {
            // GZipStream writes nothing at all for an empty body, which is not valid gzip.
            output.Write(EmptyMember);
        }
    }

    public void Dispose() => _gzip.Dispose();
}
