using System.Buffers;
using System.Net;
using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Http.Streams;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Yarp;

/// <summary>A response body that is compressed as it is read.</summary>
/// <param name="released">Called once, when it is disposed.</param>
internal sealed class GzipContent(HttpContent content, Action released) : StreamedContent<HttpContent>(content)
{
    private Action? _released = released;

    /// <summary>Edits the headers of a response that has not started.</summary>
    /// <returns>The compressed body; null to send it as it is.</returns>
    public static GzipContent? For(RequestContext context, HttpContent body)
    {
        if (context.Compressor is not { } compressor)
        {
            return null;
        }

        var response = context.Http.Response;
        var headers = new HeaderDictionaryEditor(response.Headers);
        var mayHaveTrailers = response.Headers.TransferEncoding.Count > 0;
        if (!CompressionRules.Negotiate(context, response.StatusCode, response.ContentLength, mayHaveTrailers, headers))
        {
            return null;
        }

        var isHead = HttpMethods.IsHead(context.Method);
        context.IsCompressionShed = !isHead && !compressor.TryEnter();
        if (context.IsCompressionShed)
        {
            return null;
        }

        CompressionRules.DescribeCompressed(headers);
        return isHead ? null : new GzipContent(body, compressor.Leave);
    }

    protected override async Task<Stream> CreateContentReadStreamAsync(CancellationToken cancellationToken) =>
        new Body(await Source.ReadAsStreamAsync(cancellationToken));

    protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        Interlocked.Exchange(ref _released, null)?.Invoke();
        base.Dispose(disposing);
    }

    private sealed class Body : ReadOnlyStream
    {
        private const int ChunkBytes = 16 * 1024;

        private readonly Stream _source;
        private readonly byte[] _chunk = new byte[ChunkBytes];
        private readonly ArrayBufferWriter<byte> _compressed = new();
        private readonly GzipWriter _gzip;
        private ReadOnlyMemory<byte> _unread;
        private bool _hasEnded;

        public Body(Stream source)
        {
            _source = source;
            _gzip = new GzipWriter(_compressed);
        }

        public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            while (_unread.IsEmpty && !_hasEnded)
            {
                Compress(await _source.ReadAsync(_chunk, cancellationToken));
            }

            var count = Math.Min(buffer.Length, _unread.Length);
            _unread[..count].CopyTo(buffer);
            _unread = _unread[count..];
            return count;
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
                _compressed.ResetWrittenCount();
                _hasEnded = count == 0;
                _gzip.Write(_chunk.AsSpan(0, count), isLast: _hasEnded);
                _unread = _compressed.WrittenMemory;
            }
        }
    }
}
