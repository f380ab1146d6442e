using Konsul.Mesh.Http.Messages;

namespace Konsul.Mesh.Http.Http1;

/// <summary>
/// For a caller that writes the request and parses the response head itself. Until it consumes that head, it can leave the rest to
/// <see cref="Http1ConnectionPool.Resume"/>.
/// </summary>
public sealed partial class Http1Exchange
{
    private bool _isAborted;
    private bool _isBodyOpen;

    /// <summary>The caller then writes to <see cref="Connection"/>, and calls <see cref="RequestEnded"/>.</summary>
    /// <param name="onlyOnce">Whether the request cannot simply be sent again.</param>
    /// <param name="limit">Aborts the connection when the request's timeout expires.</param>
    public void Begin(bool onlyOnce, CancellationToken limit)
    {
        (_registration, _limit) = (AbortAt(cancellation), AbortAt(limit));
        connection.BeginRequest(onlyOnce);
    }

    /// <summary>Parses the final response head into <see cref="Http1Connection.Head"/>, and consumes it.</summary>
    /// <param name="interim">Gets the 1xx responses; null discards them.</param>
    public ValueTask ParseHeadAsync(IInformationalResponseWriter? interim)
    {
        _interim = interim;
        return ReadHeadAsync();
    }

    /// <summary>Keeps the connection open after a complete response, until <see cref="RequestEnded"/>.</summary>
    public void KeepUploading() => _finishesUpload = true;

    /// <summary>The caller has consumed the whole response.</summary>
    public void EndWhole(bool keepsAlive)
    {
        _keepAlive = keepsAlive;
        ResponseEnded(whole: true);
    }

    /// <summary>The body behind a head that the caller has consumed.</summary>
    public ResponseBody Body(BodyFraming framing, long length, bool keepsAlive)
    {
        _keepAlive = keepsAlive;
        return new ResponseBody(this, framing, length, response: null);
    }

    /// <summary>Aborts the connection, unless the exchange has already released it. From any thread.</summary>
    public void Abort()
    {
        lock (_lock)
        {
            if (_released)
            {
                return;
            }

            _isAborted = true;
        }

        connection.Abort();
    }

    /// <summary>The caller has streamed a part of the body. The content of the resumed request is the rest.</summary>
    /// <param name="hasEnded">Whether that part is all of it. The caller then still ends the request.</param>
    /// <param name="pending">Completes with the caller's last write.</param>
    public void SuspendBody(bool hasEnded, Task pending) => (_isBodyOpen, _upload) = (!hasEnded, pending);

    internal async ValueTask ResumeAsync(HttpRequestMessage request, CancellationToken resumed)
    {
        using var registration = AbortAt(resumed);
        _interim = request.GetInformationalWriter();
        if (request.Content is { } content && !_isBodyOpen)
        {
            // It has been sent, but its reader must see the end, and keeps a copy for retries.
            await content.CopyToAsync(Stream.Null, resumed);
        }
        else if (request.GetBody() is { } rest && _request == RequestPart.Going)
        {
            StartBody(rest, null, 0, FramingOf(request));
        }

        await HeadAsync();
    }
}
