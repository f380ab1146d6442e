using System.Buffers;
using System.Net;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using Konsul.Mesh.Http.Messages;

namespace Konsul.Mesh.Http.Http1;

/// <summary>
/// One request and its response on an HTTP/1.1 connection, in full duplex. The connection is returned to the pool or closed exactly once,
/// when both have ended. An error response that ends first stops the request body.
/// </summary>
public sealed partial class Http1Exchange(Http1ConnectionPool pool, Http1Connection connection, CancellationToken cancellation)
{
    /// <summary>The limit on 1xx responses per request.</summary>
    private const int MaxInterim = 32;
    private readonly Lock _lock = connection.Gate;
    private CancellationTokenRegistration _registration;
    private CancellationTokenRegistration _limit;
    private Action? _stopBody;
    private TaskCompletionSource? _continue;
    private Task? _reading;
    private Task? _upload;
    private IInformationalResponseWriter? _interim;

    /// <summary>The pooled buffer of a request without a body, while it is being sent.</summary>
    private byte[]? _wholeRequest;
    private RequestPart _request = RequestPart.Going;
    private bool _keepAlive;
    private bool _offersUpgrade;
    private bool _finishesUpload;
    private bool _responseEnded;
    private bool _isResponseWhole;
    private bool _released;

    private enum RequestPart
    {
        Going,
        LastGoesOut,
        Whole,
        Broken,
    }

    public Http1Connection Connection => connection;

    /// <summary>Aborts the connection if canceled during the exchange.</summary>
    public CancellationToken Cancellation => cancellation;

    /// <summary>Whether any response byte has arrived.</summary>
    public bool HasResponseStarted { get; private set; }

    /// <summary>Whether reading the content has begun. It can be read only once.</summary>
    public bool IsContentTouched => _stopBody is not null || _upload is not null;

    public static bool IsConnectionFailure(Exception e) => e is SocketException or ObjectDisposedException or IOException;

    /// <summary>Sends the head and starts the body in the background. <see cref="EndBegin"/> follows.</summary>
    public ValueTask BeginAsync(HttpRequestMessage request, SendOptions options, TimeProvider time)
    {
        _registration = AbortAt(cancellation);
        connection.BeginRequest(onlyOnce: request.Content is not null || !HttpSyntax.IsSafe(request.Method.Method));
        (_interim, _offersUpgrade) = (options.InformationalWriter, options.Upgrade is not null);
        var declaresLength = request.Content?.Headers.NonValidated.Contains("Content-Length") is true;
        var (length, lastChunk) = request.Content is null && options.Trailers is null ? default : FramingOf(request);
        var hasBody = request.Content is not null && (declaresLength || length != 0);
        var head = RequestHead.Write(request, options, length, hasBody, out var count);
        if (request.Content is not { } content || length == 0)
        {
            _wholeRequest = head;
            return connection.SendAsync(head.AsMemory(0, count));
        }

        if (request.Headers.ExpectContinue == true)
        {
            return SendAfterContinueAsync(head, count, content, (length, lastChunk), time);
        }

        StartBody(content, head, count, (length, lastChunk));
        return ValueTask.CompletedTask;
    }

    /// <summary>Called once <see cref="BeginAsync"/> has succeeded.</summary>
    /// <returns>Whether <see cref="HeadAsync"/> would begin with a receive, which the caller may then make itself.</returns>
    public bool EndBegin()
    {
        if (_wholeRequest is { } sent)
        {
            _wholeRequest = null;
            ArrayPool<byte>.Shared.Return(sent);
            RequestEnded(whole: true);
        }

        return _reading is null && connection.Unread.IsEmpty;
    }

    /// <summary>Reads until the head of the final response; begun already if the body had to wait for it.</summary>
    public ValueTask HeadAsync() => _reading is { } begun ? new ValueTask(begun) : ReadHeadAsync();

    /// <summary>Records received response bytes.</summary>
    /// <exception cref="HttpIOException">The upstream closed the connection.</exception>
    public void Received(int count)
    {
        connection.Received(count);
        if (count == 0)
        {
            throw ResponseErrors.Truncated();
        }

        HasResponseStarted = true;
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
    private async ValueTask ReadHeadAsync()
    {
        var head = connection.Head;
        for (var interim = 0; interim < MaxInterim; interim++)
        {
            int consumed;
            while (!head.TryParse(connection.Unread, out consumed))
            {
                Received(await connection.ReceiveAsync());
            }

            connection.Consume(consumed);
            if (head.Status >= 200 || (_offersUpgrade && head.Status == (int)HttpStatusCode.SwitchingProtocols))
            {
                return;
            }

            if (head.Status == (int)HttpStatusCode.SwitchingProtocols)
            {
                throw ResponseErrors.Invalid("Unexpected 101 response to a request without Upgrade.");
            }

            if (head.Status == (int)HttpStatusCode.Continue)
            {
                _continue?.TrySetResult();
            }
            else if (_interim is not null)
            {
                await _interim.SendAsync(head.Status, head.Fields);
            }

            head.Begin();
        }

        throw ResponseErrors.TooLarge($"More than {MaxInterim} informational responses.");
    }

    /// <summary>Called when the response is complete or abandoned. Only the first call counts.</summary>
    public void ResponseEnded(bool whole)
    {
        bool reuse;
        var stop = false;
        lock (_lock)
        {
            if (_responseEnded)
            {
                return;
            }

            (_responseEnded, _isResponseWhole) = (true, whole);
            _keepAlive &= whole;
            if (_request == RequestPart.LastGoesOut && whole)
            {
                // The last write is about to complete, and its sender releases the connection.
                return;
            }

            if (_request == RequestPart.Going && whole && _finishesUpload)
            {
                // Another client's request would queue behind whatever the upstream has not read yet.
                _keepAlive &= connection.Pin is not null;
                return;
            }

            reuse = _keepAlive && _request == RequestPart.Whole;
            stop = _request is RequestPart.Going or RequestPart.LastGoesOut;
            _released = true;
        }

        Release(reuse);
        if (stop)
        {
            _stopBody?.Invoke();
        }
    }

    public void OnLastWriteStarted()
    {
        lock (_lock)
        {
            _request = RequestPart.LastGoesOut;
        }
    }

    /// <summary>Called when the request's last write blocks. An app that has already responded may never read it.</summary>
    public void OnLastWriteBlocked()
    {
        bool release;
        lock (_lock)
        {
            _request = RequestPart.Going;
            release = _responseEnded && !_released && !_finishesUpload;
            _released |= release;
        }

        if (release)
        {
            Release(reuse: false);
            _stopBody?.Invoke();
        }
    }

    public void RequestEnded(bool whole)
    {
        bool release;
        lock (_lock)
        {
            _request = whole ? RequestPart.Whole : RequestPart.Broken;
            release = _responseEnded && !_released;
            _released |= release;
        }

        if (release)
        {
            Release(_keepAlive && whole);
        }
    }

    /// <summary>Maps a failure to the caller's exception, reporting cancellation as such.</summary>
    public Exception Translate(Exception e)
    {
        if (cancellation.IsCancellationRequested || _limit.Token.IsCancellationRequested)
        {
            return new OperationCanceledException("The request was canceled.", e, cancellation);
        }

        return e switch
        {
            HttpIOException => e,
            _ => ResponseErrors.Truncated(e),
        };
    }

    /// <summary>Like <see cref="Translate"/>, but tells when the request did not reach the upstream.</summary>
    public Exception TranslateBeforeResponse(Exception e)
    {
        var failure = Translate(e);
        if (failure is not HttpIOException || !connection.IsUnprocessed || HasResponseStarted)
        {
            return failure;
        }

        // An upstream that closed one idle connection has closed the others too, or is about to.
        pool.CloseIdle();
        return new UnprocessedException("The upstream closed the connection before receiving the request.", failure);
    }

    /// <summary>Whether a failed request met the close of a reused connection, and is safe to send on a new one.</summary>
    public bool CanResend(HttpMethod method) => connection.IsReused && !HasResponseStarted && !IsContentTouched
        && (connection.IsUnprocessed || (HttpSyntax.IsSafe(method.Method) && !connection.ReportsUnprocessed));

    /// <summary>Trailers can only follow chunks.</summary>
    private static (long? Length, Func<byte[]>? LastChunk) FramingOf(HttpRequestMessage request) =>
        request.GetTrailers() is { } trailers ? (null, () => LastChunk.Of(trailers())) : (request.Content?.Headers.ContentLength, null);

    private CancellationTokenRegistration AbortAt(CancellationToken token) =>
        token.UnsafeRegister(static c => ((Http1Connection)c!).Abort(), connection);

    /// <returns>False when a callback runs, or ran, and so has closed the socket.</returns>
    private bool Unregister() => (!cancellation.CanBeCanceled || _registration.Unregister()) & (_limit == default || _limit.Unregister());

    private void Release(bool reuse)
    {
        if (Unregister() && reuse && !_isAborted && connection.Unread.IsEmpty)
        {
            pool.Return(connection);
        }
        else
        {
            connection.Close(abort: !_isResponseWhole || _request != RequestPart.Whole);
        }
    }

    /// <summary>Waits for 100 Continue or a timeout before sending the body. A final response skips it (RFC 9110 section 10.1.1).</summary>
    private async ValueTask SendAfterContinueAsync(byte[] head, int count, HttpContent content, (long?, Func<byte[]>?) end, TimeProvider time)
    {
        _continue = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await connection.SendAsync(head.AsMemory(0, count));
        ArrayPool<byte>.Shared.Return(head);
        _reading = ReadHeadAsync().AsTask();
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        await Task.WhenAny(_reading, _continue.Task, Task.Delay(pool.ContinueTimeout, time, either.Token));
        await either.CancelAsync();

        // A pinned connection must stay usable, which it is only after the body.
        if (!_reading.IsCompleted || (connection.Pin is not null && _reading.IsCompletedSuccessfully && connection.Head.KeepsAlive))
        {
            StartBody(content, null, 0, end);
        }
    }

    private void StartBody(HttpContent content, byte[]? head, int count, (long? Length, Func<byte[]>? LastChunk) end)
    {
        var body = new RequestBody(this, connection, end.Length, end.LastChunk);
        _stopBody = body.Stop;
        if (head is not null)
        {
            body.Gather(head, count);
        }

        _upload = PumpAsync(body, content.CopyToAsync(body, null, body.Stopped));
    }

    private async Task PumpAsync(RequestBody body, Task copying)
    {
        try
        {
            if (!copying.IsCompleted)
            {
                await body.OpenAsync();
            }

            await copying;
            await body.FinishAsync();
        }
        catch (Exception) when (body.IsRefused)
        {
            // The app may have responded without reading the rest, so the response decides the outcome.
        }
        catch (Exception)
        {
            // The client aborted. The app must not mistake the partial body for a complete one.
            connection.Abort();
            RequestEnded(whole: false);
        }
    }
}
