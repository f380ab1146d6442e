using Konsul.Mesh.Proxy.Core.Forwarding.FastPath;
using Konsul.Mesh.Transport.Sockets;
using Konsul.Mesh.Transport.Streams;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Unframed;

/// <summary>The body of an unframed call. The app's content writes it as a stream, and the fast path reads it.</summary>
internal sealed class UnframedRequestBody(UnframedCall call, MemorySocket app, MemorySocket engine) : DuplexStream, IRequestBodyReader
{
    /// <summary>Includes the part of a pending write that is not queued yet.</summary>
    private long _unread;

    public override bool CanRead => false;

    long IRequestBodyReader.Available => engine.IsDataAvailable ? Interlocked.Read(ref _unread) : 0;

    bool IRequestBodyReader.HasEnded => engine.Peek(stackalloc byte[1]) == 0;

    ReadOnlySpan<byte> IRequestBodyReader.Trailers => default;

    public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        Interlocked.Add(ref _unread, buffer.Length);
        try
        {
            await app.WriteAsync(buffer, cancellationToken).ConfigureAwait(false);
        }
        catch (OperationCanceledException e)
        {
            call.Fail(e);
            throw;
        }
        catch (IOException e)
        {
            throw call.Failure switch
            {
                null => new OperationCanceledException("The response is complete.", e),
                OperationCanceledException canceled => new OperationCanceledException(canceled.Message, canceled.CancellationToken),
                var failure => new IOException("The request was aborted.", failure),
            };
        }
    }

    public override void Write(byte[] buffer, int offset, int count) => WriteAsync(buffer, offset, count, default).GetAwaiter().GetResult();

    public override Task FlushAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException("The content of a request can only be written.");

    int IRequestBodyReader.Read(Memory<byte> destination)
    {
        var read = engine.ReadAsync(destination);
        var count = read.IsCompleted ? read.Result : throw new InvalidOperationException("The body had no bytes available.");
        Interlocked.Add(ref _unread, -count);
        return count;
    }

    bool IRequestBodyReader.TryMoveTo(MessageBuffer message) => false;

    ValueTask<int> IRequestBodyReader.WaitAsync() => engine.ReadAsync(Memory<byte>.Empty);
}
