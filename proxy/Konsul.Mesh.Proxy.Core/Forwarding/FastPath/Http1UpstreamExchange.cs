using Konsul.Mesh.Http.Http1;
using Konsul.Mesh.Http.Messages;

namespace Konsul.Mesh.Proxy.Core.Forwarding.FastPath;

/// <summary>A fast path request on a kmux stream or an HTTP/1.1 connection.</summary>
internal sealed class Http1UpstreamExchange : IUpstreamExchange
{
    private readonly Http1Exchange _exchange;

    /// <summary>Null when the whole body arrived with the head, as it usually does.</summary>
    private ResponseBody? _body;
    private PlainResponse _response;
    private int _buffered;
    private bool _keepsAlive;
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

    public long SizeHint => _body?.SizeHint ?? _buffered;

    public bool HasEnded => _body?.HasEnded ?? _buffered == 0;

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

    public void BeginBody(bool keepsUploading)
    {
        if (_keepsUploading = keepsUploading)
        {
            _exchange.KeepUploading();
        }

        _exchange.Connection.Consume(_response.Head.Read);
        _keepsAlive = !_response.Head.Closes;
        var length = _response.Framing == BodyFraming.Length ? _response.Head.Length : 0;
        if (_response.Framing is BodyFraming.Chunked or BodyFraming.UntilClose || length > _exchange.Connection.Unread.Length)
        {
            _body = _exchange.Body(_response.Framing, length, _keepsAlive);
        }
        else if ((_buffered = (int)length) == 0)
        {
            _exchange.EndWhole(_keepsAlive);
        }
    }

    public ValueTask<int> ReadAsync(Memory<byte> buffer)
    {
        if (_body is not null)
        {
            return _body.ReadAsync(buffer);
        }

        var count = Math.Min(_buffered, buffer.Length);
        if (count > 0)
        {
            _exchange.Connection.Unread[..count].CopyTo(buffer.Span);
            _exchange.Connection.Consume(count);
            if ((_buffered -= count) == 0)
            {
                _exchange.EndWhole(_keepsAlive);
            }
        }

        return new ValueTask<int>(count);
    }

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
