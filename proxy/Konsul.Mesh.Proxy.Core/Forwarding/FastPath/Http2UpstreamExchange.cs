using System.Globalization;
using System.Text;
using Konsul.Mesh.Http.Frames;
using Konsul.Mesh.Http.Http1;
using Konsul.Mesh.Http.Http2;
using Konsul.Mesh.Http.Messages;

namespace Konsul.Mesh.Proxy.Core.Forwarding.FastPath;

/// <summary>A fast path request on an HTTP/2 stream. Its head was sent when the stream was opened.</summary>
internal sealed class Http2UpstreamExchange : IUpstreamExchange
{
    private readonly Http2ClientStream _stream;
    private readonly CancellationTokenRegistration _limit;
    private readonly CancellationTokenRegistration _aborted;
    private readonly bool _hasNoBody;
    private PlainResponse _response;
    private bool _hasHead;

    /// <param name="stream">Owned.</param>
    /// <param name="hasNoBody">Whether the head ended the request.</param>
    /// <param name="limit">Resets the stream when its timeout expires.</param>
    /// <param name="aborted">Resets the stream when the client has gone.</param>
    public Http2UpstreamExchange(Http2ClientStream stream, bool hasNoBody, CancellationToken limit, CancellationToken aborted)
    {
        (_stream, _hasNoBody) = (stream, hasNoBody);
        _limit = limit.UnsafeRegister(static e => ((Http2UpstreamExchange)e!).Abort(), this);
        _aborted = aborted.UnsafeRegister(static e => ((Http2UpstreamExchange)e!).Abort(), this);
    }

    /// <summary>Gets the 1xx responses; null discards them.</summary>
    public IInformationalResponseWriter? Hints { get; init; }

    public bool IsHttp2 => true;

    public ref PlainResponse Response => ref _response;

    public long SizeHint => _stream.Available;

    public bool HasEnded => _stream.HasPeerEnded && _stream.Available == 0;

    public ReadOnlySpan<byte> Trailers => _stream.Trailers.Span;

    public ValueTask WriteAsync(MessageBuffer message, bool isEnd) => _hasNoBody ? default : _stream.WriteBodyAsync(message, isEnd);

    public async ValueTask WriteWholeAsync(MessageBuffer message)
    {
        try
        {
            await WriteAsync(message, isEnd: true);
        }
        catch (IOException)
        {
            // The upstream may have refused the body after a complete response.
        }
    }

    public void EndRequest(bool isComplete)
    {
        // The stream has seen the outcome of every write.
    }

    public ValueTask<int> ReceiveAsync() =>
        _hasHead ? _stream.ReadAsync(Memory<byte>.Empty) : Hints is null ? _stream.WaitForHeadAsync() : _stream.WaitForHeadAsync(Hints);

    public ReadOnlySpan<byte> Received(int count)
    {
        _hasHead = true;
        return _stream.Head.Span;
    }

    public ValueTask<ParsedHead> ParseHeadAsync(bool isHeadRequest)
    {
        var fields = new FieldList(0);
        for (var lines = FieldLines.OfHead(_stream.Head.Span); lines.MoveNext();)
        {
            fields.Add(Encoding.Latin1.GetString(lines.Name), Encoding.Latin1.GetString(lines.Value));
        }

        var length = long.Parse(fields.ValueOf("Content-Length") ?? "-1", CultureInfo.InvariantCulture);
        var framing = isHeadRequest || _stream.Status is 204 or 304 || length == 0 ? BodyFraming.None
            : length > 0 ? BodyFraming.Length
            : BodyFraming.Chunked;
        return new(new ParsedHead(_stream.Status, Reason: null, fields, framing, length, KeepsAlive: true));
    }

    public bool HasBodyBegun => _stream.Available > 0 || _stream.HasPeerEnded;

    public void BeginBody(bool keepsUploading)
    {
        // The head is not part of what the stream reads, and its two directions end independently.
    }

    public ValueTask<int> ReadAsync(Memory<byte> buffer) => _stream.ReadAsync(buffer);

    public void Abort() => _stream.Reset(Http2ErrorCode.Cancel);

    public bool CanResend(Exception failure, HttpMethod method) => failure is UnprocessedException && _hasNoBody;

    public Exception Translate(Exception failure) => failure;

    public void Dispose()
    {
        _limit.Unregister();
        _aborted.Unregister();
        _stream.Dispose();
    }
}
