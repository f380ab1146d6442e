using System.Buffers;
using System.Net;
using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Http.Streams;

namespace Konsul.Mesh.Proxy.Core.Gateways.Caching;

/// <summary>A response body that keeps a copy of what is read from it.</summary>
/// <param name="tooLarge">Called once the body exceeds <paramref name="maxBytes"/>. The copy is then dropped.</param>
internal sealed class RecordingContent(HttpContent content, long maxBytes, Action tooLarge) : StreamedContent<HttpContent>(content)
{
    private ArrayBufferWriter<byte>? _copy = new();

    /// <returns>Null if the body was too large.</returns>
    public byte[]? ToArray() => _copy?.WrittenSpan.ToArray();

    protected override async Task<Stream> CreateContentReadStreamAsync(CancellationToken cancellationToken) =>
        new Body(this, await Source.ReadAsStreamAsync(cancellationToken));

    protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) => throw new NotSupportedException();

    private void Record(ReadOnlySpan<byte> bytes)
    {
        if (_copy?.WrittenCount + bytes.Length > maxBytes)
        {
            _copy = null;
            tooLarge();
        }

        _copy?.Write(bytes);
    }

    private sealed class Body(RecordingContent owner, Stream inner) : ReadOnlyStream
    {
        public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            var count = await inner.ReadAsync(buffer, cancellationToken);
            owner.Record(buffer.Span[..count]);
            return count;
        }

        protected override void Dispose(bool disposing)
        {
            if (disposing)
            {
                inner.Dispose();
            }

            base.Dispose(disposing);
        }
    }
}
