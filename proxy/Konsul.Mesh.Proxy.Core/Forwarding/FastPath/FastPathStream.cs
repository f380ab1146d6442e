using Konsul.Mesh.Http.Frames;
using Konsul.Mesh.Http.Http2;
using Konsul.Mesh.Proxy.Core.Requests;

namespace Konsul.Mesh.Proxy.Core.Forwarding.FastPath;

/// <summary>The fast path of one HTTP/2 stream at a time. Its connection reuses it for later streams.</summary>
internal sealed class FastPathStream : IFastPathClient, IRequestBodyReader
{
    private readonly FastPathStreams _owner;
    private readonly FastPathRequest _request;
    private volatile Http2ServerStream? _stream;

    public FastPathStream(FastPathStreams owner)
    {
        _owner = owner;
        _request = owner.CreateRequest(this);
    }

    public bool IsHttp2 => true;

    public CancellationToken Aborted => _stream!.Aborted;

    public long Available => _stream!.Available;

    public bool HasEnded => _stream is { HasPeerEnded: true, Available: 0 };

    public ReadOnlySpan<byte> Trailers => _stream!.Trailers.Span;

    /// <summary>That of the request that it has just declined.</summary>
    public int? MirrorSample => _request.MirrorSample;

    /// <returns>Null when it has taken the stream.</returns>
    public FallbackReason? TryServe(Http2ServerStream stream)
    {
        if (_request.TryParse(stream.Head.Span, stream.HasBody, out var plain, out var reason) is not true)
        {
            return reason;
        }

        if (_request.TryStart(plain, stream.Head) is { } refusal)
        {
            return refusal;
        }

        _stream = stream;
        _request.Serve(plain.HasBody ? default(ReadOnlyMemory<byte>?) : ReadOnlyMemory<byte>.Empty);
        return null;
    }

    public IRequestBodyReader BeginBody() => this;

    public int Read(Memory<byte> destination)
    {
        // With bytes available, it completes at once.
        var read = _stream!.ReadAsync(destination);
        return read.IsCompleted ? read.Result : throw new InvalidOperationException("The stream had no bytes available.");
    }

    public bool TryMoveTo(MessageBuffer message) => false;

    public ValueTask<int> WaitAsync() => _stream!.ReadAsync(Memory<byte>.Empty);

    public void EditResponseHead(MessageBuffer head, bool closes)
    {
        if (closes)
        {
            _owner.RequestClose();
        }
    }

    public ValueTask WriteAsync(MessageBuffer message, bool isEnd)
    {
        var endsWithHead = isEnd && message.Count > 0 && message.Count == message.Head.Length;
        if (!message.Head.IsEmpty)
        {
            _stream!.WriteHead(message.Head, endsWithHead);
        }

        return endsWithHead ? default : _stream!.WriteBodyAsync(message, isEnd);
    }

    public void AllowHalfClose()
    {
        // END_STREAM cannot be mistaken for a disconnect.
    }

    public void Abort() => _stream?.Reset(Http2ErrorCode.Internal);

    public void Complete(bool isAborted, Task? upload, long now) => Leave().Dispose();

    private Http2ServerStream Leave()
    {
        (var stream, _stream) = (_stream!, null);
        _owner.Return(this);
        return stream;
    }
}
