using Konsul.Mesh.Http.Http1;
using Konsul.Mesh.Http.Messages;

namespace Konsul.Mesh.Proxy.Core.Forwarding.FastPath;

/// <summary>A fast path request on a kmux stream or an HTTP/1.1 connection.</summary>
internal sealed class Http1UpstreamExchange : IUpstreamExchange
{
    private readonly Http1Exchange _exchange;

    /// <summary>Null unless a body is streamed.</summary>
    private ResponseBody? _body;
    private PlainResponse _response;
    private bool _keepsUploading;

    /// <param name="exchange">Not begun yet.</param>
    /// <param name="onlyOnce">Whether the request cannot simply be sent again.</param>
    /// <param name="limit">Aborts the exchange when its timeout expires.</param>
    public Http1UpstreamExchange(Http1Exchange exchange, bool onlyOnce, CancellationToken limit)
    {
        _exchange = exchange;
        exchange.Begin(onlyOnce, limit);
    }

    /// <summary>Gets the 1xx responses; null discards them.</summary>
    public IInformationalResponseWriter? Hints { get; init; }

    public bool IsHttp2 => false;

    public ref PlainResponse Response => ref _response;

    public long SizeHint => _body?.SizeHint ?? 0;

    public bool HasEnded => _body?.HasEnded ?? true;

    public ReadOnlySpan<byte> Trailers => _body?.Trailers;

    public ValueTask WriteAsync(MessageBuffer message, bool isEnd) => _exchange.Connection.SendAsync(message.Written);

    public ValueTask WriteWholeAsync(MessageBuffer message) => WriteAsync(message, isEnd: true);

    public void EndRequest(bool isComplete) => _exchange.RequestEnded(isComplete);

    public ValueTask<int> ReceiveAsync() => _exchange.Connection.ReceiveAsync();

    public ReadOnlySpan<byte> Received(int count)
    {
        _exchange.Received(count);
        return _exchange.Connection.Unread;
    }

    public async ValueTask<ParsedHead> ParseHeadAsync(bool isHeadRequest)
    {
        await _exchange.ParseHeadAsync(Hints);
        var head = _exchange.Connection.Head;
        return new ParsedHead(head.Status, head.Reason, head.CopyFields(), head.Framing(isHeadRequest), head.Length, head.KeepsAlive);
    }

    public bool HasBodyBegun => _exchange.Connection.Unread.Length > _response.Head.Read;

    /// <summary>Gets a body of known length that has arrived with its head. <see cref="EndWhole"/> follows.</summary>
    public bool TryPeekWholeBody(out ReadOnlySpan<byte> body)
    {
        var length = _response.Framing switch { BodyFraming.None => 0, BodyFraming.Length => _response.Head.Length, _ => long.MaxValue };
        var rest = _exchange.Connection.Unread[_response.Head.Read..];
        body = rest[..(int)Math.Min(length, rest.Length)];
        return body.Length == length;
    }

    /// <summary>Consumes the response, and frees the connection for the next request.</summary>
    public void EndWhole(int bodyLength)
    {
        _exchange.Connection.Consume(_response.Head.Read + bodyLength);
        _exchange.EndWhole(!_response.Head.Closes);
    }

    public void BeginBody(bool keepsUploading)
    {
        if (_keepsUploading = keepsUploading)
        {
            _exchange.KeepUploading();
        }

        if (TryPeekWholeBody(out var body) && body.IsEmpty)
        {
            EndWhole(bodyLength: 0);
            return;
        }

        _exchange.Connection.Consume(_response.Head.Read);
        _body = _exchange.Body(_response.Framing, _response.Head.Length, !_response.Head.Closes);
    }

    public ValueTask<int> ReadAsync(Memory<byte> buffer) => _body is null ? default : _body.ReadAsync(buffer);

    public void Abort() => _exchange.Abort();

    public bool CanResend(Exception failure, HttpMethod method) => _exchange.CanResend(method);

    public Exception Translate(Exception failure) => _exchange.TranslateBeforeResponse(failure);

    public void Dispose()
    {
        _exchange.ResponseEnded(whole: false);
        if (_keepsUploading)
        {
            _exchange.RequestEnded(whole: false);
        }
    }
}
