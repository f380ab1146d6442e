using System.Runtime.CompilerServices;
using Konsul.Mesh.Transport.Sockets;
using Konsul.Mesh.Transport.Streams;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Unframed;

/// <summary>
/// The response body of an unframed call, as the app reads it. Its end adds the trailers to the response. Disposing it earlier, or
/// canceling a read, cancels the call.
/// </summary>
internal sealed class UnframedResponseBody(UnframedCall call, MemorySocket app, HttpResponseMessage response) : DuplexStream
{
    private bool _hasEnded;

    public override bool CanWrite => false;

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        try
        {
            var count = await app.ReadAsync(buffer, cancellationToken).ConfigureAwait(false);
            var isEnd = count == 0 && (!buffer.IsEmpty || app.Peek(stackalloc byte[1]) == 0);
            if (isEnd && !_hasEnded)
            {
                _hasEnded = true;
                ResponseHead.ReadTrailers(call.Trailers, response);
            }

            return count;
        }
        catch (OperationCanceledException e)
        {
            call.Fail(e);
            throw;
        }
        catch (IOException) when (call.Failure is { } failure)
        {
            cancellationToken.ThrowIfCancellationRequested();
            throw failure as HttpIOException ?? new IOException("The request was aborted.", failure);
        }
    }

    public override int Read(byte[] buffer, int offset, int count) => ReadAsync(buffer, offset, count, default).GetAwaiter().GetResult();

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException("The content of a response can only be read.");

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            if (!_hasEnded)
            {
                call.Fail(new OperationCanceledException("The response was disposed."));
            }

            app.Reset();
        }

        base.Dispose(disposing);
    }
}
