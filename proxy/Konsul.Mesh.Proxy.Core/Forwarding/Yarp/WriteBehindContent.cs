using System.Net;
using System.Runtime.CompilerServices;
using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Http.Streams;
using Konsul.Mesh.Transport.Buffers;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Yarp;

/// <summary>
/// A response body that YARP copies to a <see cref="WriteBehindStream"/>. That replaces the response's stream until the copy starts.
/// </summary>
internal sealed class WriteBehindContent : StreamedContent<HttpContent>
{
    private readonly WriteBehindStream _output;
    private HttpResponse? _replaced;

    public WriteBehindContent(HttpContent content, HttpResponse response, BufferBudget budget)
        : base(content) => (_replaced, response.Body) = (response, _output = new WriteBehindStream(response.Body, budget));

    protected override async Task<Stream> CreateContentReadStreamAsync(CancellationToken cancellationToken) =>
        new Body(this, await Source.ReadAsStreamAsync(cancellationToken));

    protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            Restore();
            _output.Dispose();
        }

        base.Dispose(disposing);
    }

    private void Restore()
    {
        _replaced?.Body = _output.Inner;
        _replaced = null;
    }

    private sealed class Body(WriteBehindContent content, Stream inner) : ReadOnlyStream
    {
        [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
        public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            content.Restore();
            var size = await content._output.WaitAsync();
            return await inner.ReadAsync(buffer[..Math.Min(buffer.Length, size)], cancellationToken);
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
