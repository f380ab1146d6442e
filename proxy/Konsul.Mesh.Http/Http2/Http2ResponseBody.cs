using System.Net;
using System.Runtime.CompilerServices;
using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Http.Streams;

namespace Konsul.Mesh.Http.Http2;

/// <summary>The body of an <see cref="HttpResponseMessage"/>. Canceling a read or disposing early resets the stream.</summary>
internal sealed class Http2ResponseBody : ReadOnlyStream
{
    private readonly Http2ClientStream _stream;
    private readonly CancellationToken _cancellation;
    private readonly CancellationTokenRegistration _registration;

    /// <summary>Null once it has its trailers.</summary>
    private HttpResponseMessage? _response;

    /// <param name="stream">Owned.</param>
    /// <param name="cancellation">Resets the stream, until this is disposed.</param>
    public Http2ResponseBody(Http2ClientStream stream, CancellationToken cancellation) =>
        (_stream, _cancellation, _registration) = (stream, cancellation, stream.CancelOn(cancellation));

    /// <summary>Called once the final head has arrived. The response owns this body.</summary>
    public HttpResponseMessage CreateResponse(HttpRequestMessage request)
    {
        var fields = HeaderText.Parse(_stream.Head.Span, hasStartLine: true);
        var response = new ParsedResponse(request, _stream.Status, HttpVersion.Version20, fields);
        response.SetContent(new ResponseContent(this), request.GetSendOptions());
        return _response = response;
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        ObjectDisposedException.ThrowIf(_stream.IsDisposed, this);
        var reading = _stream.ReadAsync(buffer, CancellationToken.None);
        using var registration = reading.IsCompleted || cancellationToken == _cancellation ? default : _stream.CancelOn(cancellationToken);
        var count = await reading;
        if (count == 0 && _stream is { HasPeerEnded: true, Trailers.IsEmpty: false } && _response is { } response)
        {
            _response = null;
            foreach (var (name, value) in HeaderText.Parse(_stream.Trailers.Span, hasStartLine: false))
            {
                response.TrailingHeaders.TryAddWithoutValidation(name, value);
            }
        }

        return count;
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            _registration.Unregister();
            _stream.Dispose();
        }

        base.Dispose(disposing);
    }
}
