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

    /// <summary>Holds nothing of the piece back, so a slow response reaches the client as early as it would uncompressed.</summary>
    /// <param name="isLast">Ends the body and frees zlib's state.</param>
    public void Write(ReadOnlySpan<byte> piece, bool isLast)
    {
        _gzip.Write(piece);
        if (isLast)
        {
            _gzip.Dispose();
        }
        else
        {
            _gzip.Flush();
        }
    }

    public void Dispose() => _gzip.Dispose();
}
