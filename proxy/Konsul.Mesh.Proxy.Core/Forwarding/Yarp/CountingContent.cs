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
        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            var read = inner.ReadAsync(buffer, cancellationToken);
            return buffer.IsEmpty ? read : read.IsCompletedSuccessfully ? new(Count(read.Result)) : CountAsync(read);
        }

        protected override void Dispose(bool disposing)
        {
            if (disposing)
            {
                inner.Dispose();
            }

            base.Dispose(disposing);
        }

        [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
        private async ValueTask<int> CountAsync(ValueTask<int> read) => Count(await read);

        private int Count(int bytes)
        {
            context.BytesRelayed += bytes;
            return bytes;
        }
    }
}
