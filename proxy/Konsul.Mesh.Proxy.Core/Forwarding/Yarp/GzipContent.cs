using System.IO.Compression;
using System.Net;
using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Http.Streams;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Yarp;

/// <summary>A response body that is compressed as it is read.</summary>
/// <param name="released">Called once, when it is disposed.</param>
internal sealed class GzipContent(HttpContent content, Action released) : StreamedContent<HttpContent>(content)
{
    private Action? _released = released;

    protected override async Task<Stream> CreateContentReadStreamAsync(CancellationToken cancellationToken) =>
        new Body(await Source.ReadAsStreamAsync(cancellationToken));

    protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        Interlocked.Exchange(ref _released, null)?.Invoke();
        base.Dispose(disposing);
    }

    /// <summary>
    /// Flushes the compressor after each read of the app's body, so a slow response reaches the client as early as it would uncompressed.
    /// </summary>
    private sealed class Body : ReadOnlyStream
    {
        private const int ChunkBytes = 16 * 1024;

        private readonly Stream _source;
        private readonly byte[] _chunk = new byte[ChunkBytes];
        private readonly MemoryStream _compressed = new();
        private readonly GZipStream _gzip;
        private bool _hasEnded;

        public Body(Stream source)
        {
            _source = source;
            _gzip = new GZipStream(_compressed, new ZLibCompressionOptions { CompressionLevel = 2 }, leaveOpen: true);
        }

        /// <summary>RFC 1952: the header, an empty final block, and a checksum and length of zero.</summary>
        private static ReadOnlySpan<byte> EmptyMember => [0x1F, 0x8B, 8, 0, 0, 0, 0, 0, 0, 0xFF, 3, 0, 0, 0, 0, 0, 0, 0, 0, 0];

        public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            while (_compressed.Position == _compressed.Length && !_hasEnded)
            {
                Compress(await _source.ReadAsync(_chunk, cancellationToken));
            }

            return _compressed.Read(buffer.Span);
        }

        protected override void Dispose(bool disposing)
        {
            if (disposing)
            {
                _source.Dispose();
                lock (_chunk)
                {
                    _gzip.Dispose();
                }
            }

            base.Dispose(disposing);
        }

        /// <param name="count">Of the bytes in the chunk; 0 at the end of the body.</param>
        private void Compress(int count)
        {
            lock (_chunk)
            {
                _compressed.SetLength(0);
                _hasEnded = count == 0;
                if (_hasEnded)
                {
                    _gzip.Dispose();
                    if (_compressed.Length == 0)
                    {
                        // GZipStream writes nothing at all for an empty body, which is not valid gzip.
                        _compressed.Write(EmptyMember);
                    }
                }
                else
                {
                    _gzip.Write(_chunk, 0, count);
                    _gzip.Flush();
                }

                _compressed.Position = 0;
            }
        }
    }
}
