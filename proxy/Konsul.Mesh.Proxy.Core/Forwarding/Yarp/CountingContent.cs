using System.Net;
using System.Runtime.CompilerServices;
using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Http.Streams;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Yarp;

/// <summary>A response body that adds the bytes read from it to <see cref="RequestContext.BytesRelayed"/>.</summary>
internal sealed class CountingContent(RequestContext context, HttpContent content) : StreamedContent<HttpContent>(content)
{
    protected override async Task<Stream> CreateContentReadStreamAsync(CancellationToken cancellationToken) =>
        new Body(context, await Source.ReadAsStreamAsync(cancellationToken));

    protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) => throw new NotSupportedException();

    private sealed class Body(RequestContext context, Stream inner) : ReadOnlyStream
    {
        [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
        public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            var count = await inner.ReadAsync(buffer, cancellationToken);
            context.BytesRelayed += count;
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
