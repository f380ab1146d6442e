using System.Runtime.ExceptionServices;
using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Transport.Loops;

namespace Konsul.Mesh.Http.Http1;

/// <summary>
/// A pool of HTTP/1.1 connections to one address: the local app, an external service, or a peer over kmux streams. Request and response
/// bodies flow concurrently. Timeouts come from the caller's token, which aborts the connection.
/// </summary>
/// <remarks>
/// A request that fails on a connection used before, without a byte of the response, is sent once more on a new one, if nothing can have
/// acted on it: either its method is idempotent and without content, or the app had closed the connection before it (RFC 9110 section
/// 9.2.2). With content that was asked for already, only the caller can do that: it is told by an <see cref="UnprocessedException"/>.
/// </remarks>
public sealed class Http1ConnectionPool : HttpMessageHandler
{
    /// <summary>
    /// An app that closes an idle connection while a request is on its way leaves no trace of whether it read it. No app is known that does so
    /// after less than this; what must not be sent twice takes a new connection after it.
    /// </summary>
    private static readonly TimeSpan SafeReuseWindow = TimeSpan.FromSeconds(1);
    private static readonly HttpRequestOptionsKey<(Http1Exchange? Exchange, Exception? Failure)> BegunKey = new("konsul.begun");
    private static readonly HttpRequestOptionsKey<ConnectionPin> PinKey = new("konsul.pin");
    private readonly HttpPoolOptions _options;
    private readonly Func<CancellationToken, ValueTask<Stream>> _dial;
    private readonly TimeProvider _time;
    private readonly IdleConnections _idle;
    private readonly SemaphoreSlim? _permits;

    /// <param name="options">Limits.</param>
    /// <param name="dial">Opens a connection, within its own time limit.</param>
    /// <param name="time">Ages idle connections.</param>
    public Http1ConnectionPool(HttpPoolOptions options, Func<CancellationToken, ValueTask<Stream>> dial, TimeProvider time)
    {
        _options = options;
        _dial = dial;
        _time = time;
        _idle = new IdleConnections(options.MaxIdleConnections, options.IdleTimeout, time);
        _permits = options.MaxConnections == int.MaxValue ? null : new SemaphoreSlim(options.MaxConnections);
    }

    /// <summary>Where a connection would be that is opened now. Default: the event loop that asks.</summary>
    public Func<EventLoop?> Nearest { get; init; } = static () => EventLoop.Current;

    /// <summary>Set where a new connection may be had at once, as a stream of a link; gives null when not.</summary>
    public Func<Stream?>? TryOpen { get; init; }

    public TimeSpan ContinueTimeout => _options.ContinueTimeout;

    internal bool IsRetired => _idle.IsDisposed;

    /// <summary>What an event loop can do alone wakes no other thread. Where connections are few, any will do.</summary>
    private EventLoop? Home => _permits is null ? Nearest() : null;

    /// <summary>Requests go on, and may still come; no connection is kept any more.</summary>
    public void Retire() => _idle.Dispose();

    /// <summary>Closes unused connections whose other end wants nothing new.</summary>
    public void CloseStale() => _idle.Sweep();

    /// <summary>
    /// A request that was begun on a connection goes on as a message: its response, or its failure, becomes that of the message.
    /// </summary>
    public static void Resume(HttpRequestMessage request, Http1Exchange begun, Exception? failure) =>
        request.Options.Set(BegunKey, (begun, failure));

    /// <summary>Sends the request on the pin's connection, or on a new one that becomes the pin's.</summary>
    public static void Pin(HttpRequestMessage request, ConnectionPin pin) => request.Options.Set(PinKey, pin);

    /// <summary>An exchange for a request that is there as a whole, on a connection that needs no waiting.</summary>
    /// <param name="onlyOnce">Whether the request is not simply sent again.</param>
    /// <param name="cancellation">Ends the connection.</param>
    /// <returns>Null when there is none, or there are places to wait for.</returns>
    public Http1Exchange? TryBegin(bool onlyOnce, CancellationToken cancellation) =>
        _permits is not null ? null
        : _idle.TryTake(onlyOnce ? SafeReuseWindow : _options.IdleTimeout, Home, out var connection) ? Begin(connection, cancellation)
        : TryOpen?.Invoke() is { } stream ? Begin(new Http1Connection(stream, _options.MaxResponseHeadBytes), cancellation)
        : null;

    /// <summary>The same on a new connection.</summary>
    /// <returns>Null when there are places to wait for.</returns>
    /// <exception cref="IOException">It cannot be opened.</exception>
    public async ValueTask<Http1Exchange?> DialAsync(CancellationToken dialing, CancellationToken cancellation) =>
        _permits is null
            ? Begin(new Http1Connection(await _dial(dialing).ConfigureAwait(false), _options.MaxResponseHeadBytes), cancellation)
            : null;

    public void Return(Http1Connection connection)
    {
        if (connection.Pin is { } pin)
        {
            pin.Put(this, connection);
        }
        else
        {
            _idle.Put(connection);
        }

        _permits?.Release();
    }

    public void Discard(Http1Connection connection, bool abort)
    {
        connection.Close(abort);
        _permits?.Release();
    }

    /// <summary>An upgraded connection no longer counts against the pool's limit.</summary>
    internal UpgradedContent Detach(Http1Connection connection)
    {
        _permits?.Release();
        return connection.Detach();
    }

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        var fresh = false;
        var options = request.GetSendOptions();
        var (begun, failure) = request.Options.TryGetValue(BegunKey, out var resumed) ? resumed : default;
        while (true)
        {
            var exchange = begun
                ?? new Http1Exchange(this, await TakeAsync(request, fresh, cancellationToken).ConfigureAwait(false), cancellationToken);
            try
            {
                if (begun is null)
                {
                    await exchange.BeginAsync(request, options, _time).ConfigureAwait(false);
                    if (exchange.EndBegin())
                    {
                        // Waiting here lets HeadAsync complete without allocating a state machine.
                        exchange.Received(await exchange.Connection.ReceiveAsync().ConfigureAwait(false));
                    }

                    await exchange.HeadAsync().ConfigureAwait(false);
                }
                else if (failure is null)
                {
                    await exchange.ResumeAsync(request, cancellationToken).ConfigureAwait(false);
                }
                else
                {
                    ExceptionDispatchInfo.Throw(failure);
                }

                return exchange.Connection.Head.Status == 101
                    ? await exchange.SwitchProtocolsAsync(request, options).ConfigureAwait(false)
                    : exchange.CreateResponse(request, options);
            }
            catch (Exception e)
            {
                exchange.ResponseEnded(whole: false);
                if (!Http1Exchange.IsConnectionFailure(e))
                {
                    throw;
                }

                if (!fresh && exchange.Connection.IsReused && CanRetry(request, exchange) && !cancellationToken.IsCancellationRequested)
                {
                    (fresh, begun) = (true, null);
                    continue;
                }

                cancellationToken.ThrowIfCancellationRequested();
                var told = exchange.Translate(e);
                if (told is HttpIOException && exchange.Connection.IsUnseen && !exchange.HasResponseStarted)
                {
                    // Whoever closed one idle connection has closed the others too, or is about to.
                    _idle.Clear();
                    throw new HttpRequestException(
                        HttpRequestError.ConnectionError, told.Message,
                        new UnprocessedException("The upstream closed the connection before receiving the request.", told));
                }

                throw told is HttpIOException io ? new HttpRequestException(io.HttpRequestError, io.Message, io) : told;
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

    private static bool CanRetry(HttpRequestMessage request, Http1Exchange exchange) =>
        !exchange.HasResponseStarted && !exchange.IsContentTouched
        && (exchange.Connection.IsUnseen || (HttpSyntax.IsIdempotent(request.Method) && !exchange.Connection.TellsUnseen));

    private Http1Exchange Begin(Http1Connection connection, CancellationToken cancellation) => new(this, connection, cancellation);

    private async ValueTask<Http1Connection> TakeAsync(HttpRequestMessage request, bool fresh, CancellationToken cancellation)
    {
        if (_permits is not null)
        {
            await _permits.WaitAsync(cancellation).ConfigureAwait(false);
        }

        request.Options.TryGetValue(PinKey, out var pin);
        if (!fresh && pin?.Take(this) is { } pinned)
        {
            return pinned;
        }

        if (!fresh && pin is null
            && _idle.TryTake(HttpSyntax.IsIdempotent(request.Method) ? _options.IdleTimeout : SafeReuseWindow, Home, out var connection))
        {
            return connection;
        }

        try
        {
            return new Http1Connection(await _dial(cancellation).ConfigureAwait(false), _options.MaxResponseHeadBytes) { Pin = pin };
        }
        catch (IOException e)
        {
            _permits?.Release();
            throw new HttpRequestException(HttpRequestError.ConnectionError, e.Message, e);
        }
        catch
        {
            _permits?.Release();
            throw;
        }
    }
}
