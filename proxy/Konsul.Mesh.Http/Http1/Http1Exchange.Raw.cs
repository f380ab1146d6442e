using Konsul.Mesh.Http.Messages;

namespace Konsul.Mesh.Http.Http1;

/// <summary>For a caller that writes the request and reads the response head itself.</summary>
public sealed partial class Http1Exchange
{
    private bool _isAborted;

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
}
