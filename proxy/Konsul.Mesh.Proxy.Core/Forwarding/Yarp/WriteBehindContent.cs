using System.Buffers;
using System.Net;
using System.Runtime.CompilerServices;
using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Streams;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Yarp;

/// <summary>
/// Keeps a slow client from holding YARP's 64 KiB copy buffer, which the buffer budget cannot count. YARP keeps that buffer during a
/// write, but not during the zero-byte read that follows. So a write returns at once with a small copy, and that read waits for it.
/// </summary>
internal sealed class WriteBehindContent(HttpContent content, HttpResponse response, BufferBudget budget)
    : StreamedContent<HttpContent>(content)
{
    private readonly Body _body = new(response, budget);

    protected override async Task<Stream> CreateContentReadStreamAsync(CancellationToken cancellationToken)
    {
        _body.Upstream = await Source.ReadAsStreamAsync(cancellationToken).ConfigureAwait(false);
        return _body;
    }

    protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            _body.Dispose();
        }

        base.Dispose(disposing);
    }

    /// <summary>A failed write to the client, reported by the next read.</summary>
    internal sealed class WriteException(Exception cause) : IOException("Writing the response body failed.", cause);

    /// <summary>Both the source and the destination of YARP's copy. It replaces the response's body only until the copy starts.</summary>
    private sealed class Body : DuplexStream
    {
        private readonly BufferBudget _budget;
        private readonly Stream _downstream;
        private HttpResponse? _replaced;
        private IMemoryOwner<byte>? _block;
        private Task _write = Task.CompletedTask;
        private int _chunkSize;

        public Body(HttpResponse response, BufferBudget budget) =>
            (_budget, _replaced, _downstream, response.Body) = (budget, response, response.Body, this);

        public Stream Upstream { get; set; } = Null;

        [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
        public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            Restore();
            try
            {
                await _write.ConfigureAwait(false);
            }
            catch (Exception e)
            {
                throw new WriteException(e);
            }

            _block?.Dispose();
            (_block, _chunkSize) = (null, _budget.CopySize);
            return await Upstream.ReadAsync(buffer[..Math.Min(buffer.Length, _chunkSize)], cancellationToken).ConfigureAwait(false);
        }

        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
        {
            if (_chunkSize == BlockPool.BulkBlock)
            {
                return _downstream.WriteAsync(buffer, cancellationToken);
            }

            _block = BlockPool.Instance.Rent(buffer.Length);
            buffer.CopyTo(_block.Memory);
            _write = _downstream.WriteAsync(_block.Memory[..buffer.Length], cancellationToken).AsTask();
            return ValueTask.CompletedTask;
        }

        /// <summary>Every write to a response body is flushed.</summary>
        public override Task FlushAsync(CancellationToken cancellationToken) => _write;

        protected override void Dispose(bool disposing)
        {
            if (disposing)
            {
                Restore();
                Upstream.Dispose();
            }

            base.Dispose(disposing);
        }

        private void Restore()
        {
            _replaced?.Body = _downstream;
            _replaced = null;
        }
    }
}
