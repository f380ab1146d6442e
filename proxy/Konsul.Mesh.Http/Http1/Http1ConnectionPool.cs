using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Transport.Loops;

namespace Konsul.Mesh.Http.Http1;

/// <summary>
/// A pool of HTTP/1.1 connections to one address: the local app, an external service, or a peer over kmux streams. Request and response
/// bodies flow concurrently. Timeouts come from the caller's token, which aborts the connection.
/// </summary>
/// <remarks>
/// A request that fails on a reused connection before any response byte is retried once on a new one, if it is safe and has no body,
/// or if the app had already closed the connection (RFC 9110 section 9.2.2). If its content has already been read, an
/// <see cref="UnprocessedException"/> tells the caller to retry instead.
/// </remarks>
public sealed class Http1ConnectionPool : HttpMessageHandler
{
    /// <summary>
    /// If an app's idle close races with a request, it is unknown whether the app read it. No known app has a shorter idle timeout than
    /// this, so requests that are unsafe to resend skip connections that were idle for longer.
    /// </summary>
    private static readonly TimeSpan SafeReuseWindow = TimeSpan.FromSeconds(1);
    private static readonly HttpRequestOptionsKey<ConnectionPin> PinKey = new("konsul.pin");
    private readonly HttpPoolOptions _options;
    private readonly Func<CancellationToken, ValueTask<Stream>> _dial;
    private readonly TimeProvider _time;
    private readonly IdleConnections _idle;

    /// <param name="dial">Opens a connection, within its own time limit.</param>
    /// <param name="time">Ages idle connections.</param>
    public Http1ConnectionPool(HttpPoolOptions options, Func<CancellationToken, ValueTask<Stream>> dial, TimeProvider time)
    {
        _options = options;
        _dial = dial;
        _time = time;
        _idle = new IdleConnections(options.MaxIdleConnections, options.IdleTimeout, time);
    }

    /// <summary>The loop whose connections are preferred, to avoid waking another thread. Defaults to the calling loop.</summary>
    public Func<EventLoop?> Nearest { get; init; } = static () => EventLoop.Current;

    /// <summary>Opens a connection without waiting, such as a kmux stream, or returns null.</summary>
    public Func<Stream?>? TryOpen { get; init; }

    /// <summary>A connection that is older than this is not kept for another request, so that a host name is resolved again.</summary>
    public TimeSpan Lifetime { get; init; } = Timeout.InfiniteTimeSpan;

    public TimeSpan ContinueTimeout => _options.ContinueTimeout;

    internal bool IsRetired => _idle.IsDisposed;

    /// <summary>Stops pooling connections. Current and later requests are still served.</summary>
    public void Retire() => _idle.Dispose();

    /// <summary>Closes idle connections whose upstream is draining.</summary>
    public void CloseStale() => _idle.Sweep();

    internal void CloseIdle() => _idle.Clear();

    /// <summary>Sends the request on the pin's connection, or on a new one that becomes the pin's.</summary>
    public static void Pin(HttpRequestMessage request, ConnectionPin pin) => request.Options.Set(PinKey, pin);

    /// <summary>Begins a raw exchange on a connection that is available without waiting.</summary>
    /// <param name="onlyOnce">Whether the request is unsafe to resend.</param>
    /// <param name="isNewClient">
    /// Whether this is the first request of its client's connection. In a burst, it leaves the established clients the connections that
    /// they have just used, because their next requests would otherwise have to queue among the newcomers for new ones.
    /// </param>
    /// <param name="cancellation">Aborts the connection.</param>
    /// <returns>Null if none is available.</returns>
    public Http1Exchange? TryBegin(bool onlyOnce, bool isNewClient, CancellationToken cancellation)
    {
        var sparesEstablished = isNewClient && EventLoop.Current is { Background.IsInBurst: true };
        if (!_idle.TryTake(onlyOnce ? SafeReuseWindow : _options.IdleTimeout, Nearest(), out var connection, sparesEstablished))
        {
            connection = TryOpen?.Invoke() is { } stream ? CreateConnection(stream) : null;
        }

        connection?.HasEstablishedClient = !isNewClient;
        return connection is null ? null : Begin(connection, cancellation);
    }

    /// <summary>Begins a raw exchange on a new connection.</summary>
    /// <exception cref="IOException">The connection failed.</exception>
    public async ValueTask<Http1Exchange> DialAsync(CancellationToken dialing, CancellationToken cancellation) =>
        Begin(CreateConnection(await _dial(dialing)), cancellation);

    public void Return(Http1Connection connection)
    {
        if (connection.Pin is { } pin)
        {
            pin.Put(this, connection);
        }
        else if (Lifetime > TimeSpan.Zero && _time.GetElapsedTime(connection.OpenedAt) >= Lifetime)
        {
            connection.Close();
        }
        else
        {
            _idle.Put(connection);
        }
    }

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        var fresh = false;
        var options = request.GetSendOptions();
        while (true)
        {
            var exchange = new Http1Exchange(this, await TakeAsync(request, fresh, cancellationToken), cancellationToken);
            try
            {
                await exchange.BeginAsync(request, options, _time);
                if (exchange.EndBegin())
                {
                    // Waiting here lets HeadAsync complete without allocating a state machine.
                    exchange.Received(await exchange.Connection.ReceiveAsync());
                }

                await exchange.HeadAsync();

                return exchange.Connection.Head.Status == 101
                    ? await exchange.SwitchProtocolsAsync(request, options)
                    : exchange.CreateResponse(request, options);
            }
            catch (Exception e)
            {
                exchange.ResponseEnded(whole: false);
                if (!Http1Exchange.IsConnectionFailure(e))
                {
                    throw;
                }

                if (!fresh && exchange.CanResend(request.Method) && !cancellationToken.IsCancellationRequested)
                {
                    fresh = true;
                    continue;
                }

                cancellationToken.ThrowIfCancellationRequested();
                var failure = exchange.TranslateBeforeResponse(e);
                var error = (failure as HttpIOException)?.HttpRequestError ?? HttpRequestError.ConnectionError;
                throw failure is IOException ? new HttpRequestException(error, failure.Message, failure) : failure;
            }
        }
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            _idle.Dispose();
        }

        base.Dispose(disposing);
    }

    private Http1Exchange Begin(Http1Connection connection, CancellationToken cancellation) => new(this, connection, cancellation);

    private async ValueTask<Http1Connection> TakeAsync(HttpRequestMessage request, bool fresh, CancellationToken cancellation)
    {
        request.Options.TryGetValue(PinKey, out var pin);
        if (!fresh && pin?.Take(this) is { } pinned)
        {
            return pinned;
        }

        var longestIdle = HttpSyntax.IsSafe(request.Method.Method) ? _options.IdleTimeout : SafeReuseWindow;
        if (!fresh && pin is null && _idle.TryTake(longestIdle, Nearest(), out var connection))
        {
            return connection;
        }

        try
        {
            return CreateConnection(await _dial(cancellation), pin);
        }
        catch (IOException e)
        {
            throw new HttpRequestException(HttpRequestError.ConnectionError, e.Message, e);
        }
    }

    private Http1Connection CreateConnection(Stream stream, ConnectionPin? pin = null) =>
        new(stream, _options.MaxResponseHeadBytes, _options.Buffers.Pool) { Pin = pin, OpenedAt = _time.GetTimestamp() };
}
