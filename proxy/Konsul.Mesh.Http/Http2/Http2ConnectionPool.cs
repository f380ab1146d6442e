using System.Net;
using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Transport.Loops;

namespace Konsul.Mesh.Http.Http2;

/// <summary>
/// A pool of HTTP/2 connections to one address. Each event loop uses its own connection and opens another at the peer's stream limit.
/// Timeouts come from the caller's token, which resets the stream.
/// </summary>
/// <remarks>
/// What was provably not looked at, or has no body and may be done twice, is sent once more; with a body only the caller can do that. It is told by an
/// <see cref="UnprocessedException"/>.
/// </remarks>
public sealed class Http2ConnectionPool : HttpMessageHandler
{
    private readonly HttpPoolOptions _options;
    private readonly Func<CancellationToken, ValueTask<Stream>> _dial;
    private readonly TimeProvider _time;
    private readonly LoopConnections[] _perLoop;

    /// <param name="options">Limits.</param>
    /// <param name="lanes">Connections that are used at the same time while the peer takes all requests on them; an event loop's requests share one.</param>
    /// <param name="dial">Opens a connection, within its own time limit.</param>
    /// <param name="time">The clock.</param>
    public Http2ConnectionPool(HttpPoolOptions options, int lanes, Func<CancellationToken, ValueTask<Stream>> dial, TimeProvider time)
    {
        (_options, _dial, _time) = (options, dial, time);
        _perLoop = [.. Enumerable.Range(0, Math.Max(1, lanes)).Select(_ => new LoopConnections())];
    }

    /// <summary>How long an unused connection is kept.</summary>
    public required TimeSpan IdleTimeout { get; init; }

    /// <summary>How long a connection takes new requests; infinite by default.</summary>
    public TimeSpan Lifetime { get; init; } = Timeout.InfiniteTimeSpan;

    /// <summary>Where there are no loops, one core's requests share one.</summary>
    private LoopConnections Own => _perLoop[(EventLoop.Current?.Index ?? Thread.GetCurrentProcessorId()) % _perLoop.Length];

    /// <summary>Completes once the calling event loop has a connection on which the upstream has sent its SETTINGS.</summary>
    /// <exception cref="IOException">The upstream closed the connection or responded with something else.</exception>
    public Task EnsureConnectedAsync(CancellationToken cancellation)
    {
        var own = Own;
        var connections = own.Connections;
        return Array.Exists(connections, static c => !c.IsLeaving)
            ? Task.CompletedTask
            : own.ConnectAsync(connections, ConnectAsync).WaitAsync(cancellation);
    }

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        var trailers = request.GetTrailers();
        var length = trailers is null ? request.Content?.Headers.ContentLength : null;
        var outgoing = new Outgoing(request, length == 0 ? null : request.Content, length, trailers);
        try
        {
            try
            {
                return await SendAsync(outgoing, cancellationToken).ConfigureAwait(false);
            }
            catch (UnprocessedException) when (outgoing.Content is null)
            {
                return await SendAsync(outgoing, cancellationToken).ConfigureAwait(false);
            }
        }
        catch (IOException e)
        {
            throw new HttpRequestException((e as HttpIOException)?.HttpRequestError ?? HttpRequestError.ConnectionError, e.Message, e);
        }
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            Array.ForEach(_perLoop, l => l.Close());
        }

        base.Dispose(disposing);
    }

    private async Task<HttpResponseMessage> SendAsync(Outgoing outgoing, CancellationToken cancellation)
    {
        var (request, content, _, trailers) = outgoing;
        var interim = request.GetInformationalWriter();
        var stream = new Http2Stream
        {
            IsHead = request.Method == HttpMethod.Head,
            IsRepeatable = content is null && HttpSyntax.IsIdempotent(request.Method),
            Interim = interim is null ? null : new Queue<ResponseHeaderBlock>(),
            Continue = content is not null && request.Headers.ExpectContinue == true ? new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously) : null,
        };
        var connection = TryOpen(stream, outgoing) ?? await OpenAsync(stream, outgoing, cancellation).ConfigureAwait(false);
        stream.CancelWith(cancellation);
        var sending = content is null
            ? Task.CompletedTask
            : new Http2RequestBody(connection, stream).RunAsync(content, trailers, _options.ContinueTimeout, _time);
        try
        {
            await stream.HeadAsync().ConfigureAwait(false);
            while (interim is not null && connection.TakeInterim(stream) is { } hints)
            {
                await interim.SendAsync(hints.Status, hints.Fields).ConfigureAwait(false);
                await stream.HeadAsync().ConfigureAwait(false);
            }

            return CreateResponse(request, stream);
        }
        catch
        {
            stream.Dispose();

            // Who sends the body again must be its only reader.
            await sending.ConfigureAwait(false);
            throw;
        }
    }

    private static HttpResponseMessage CreateResponse(HttpRequestMessage request, Http2Stream stream)
    {
        var head = stream.ResponseHead!;
        var content = new ResponseContent(stream);
        var response = new HttpResponseMessage((HttpStatusCode)head.Status) { RequestMessage = request, Version = HttpVersion.Version20, Content = content };
        foreach (var (name, value) in head.Fields)
        {
            if (!response.Headers.TryAddWithoutValidation(name, value))
            {
                content.Headers.TryAddWithoutValidation(name, value);
            }
        }

        stream.Response = response;
        return response;
    }

    /// <returns>Null when no connection of this event loop takes it.</returns>
    private Http2Connection? TryOpen(Http2Stream stream, Outgoing outgoing)
    {
        var connections = Own.Connections;
        if (connections.Length == 0)
        {
            return null;
        }

        var head = RequestHeaderBlock.Of(outgoing.Request, outgoing.Length);
        return Array.Find(connections, c => c.TryOpen(stream, head, outgoing.Content is null));
    }

    private async Task<Http2Connection> OpenAsync(Http2Stream stream, Outgoing outgoing, CancellationToken cancellation)
    {
        while (true)
        {
            var lane = Own;
            var made = await lane.ConnectAsync(lane.Connections, ConnectAsync).WaitAsync(cancellation).ConfigureAwait(false);
            if (TryOpen(stream, outgoing) is { } connection)
            {
                return connection;
            }

            if (made.IsUseless)
            {
                throw new UnprocessedException("The upstream accepts connections but no streams.");
            }
        }
    }

    private async Task<Http2Connection> ConnectAsync()
    {
        var stream = await _dial(CancellationToken.None).ConfigureAwait(false);
        var connection = new Http2Connection(stream, _options.MaxResponseHeadBytes, _time) { IdleTimeout = IdleTimeout, Lifetime = Lifetime };
        await connection.BeginAsync().ConfigureAwait(false);
        return connection;
    }

    /// <param name="Request">What is sent.</param>
    /// <param name="Content">Null when it has no bytes.</param>
    /// <param name="Length">Null when nobody knows.</param>
    /// <param name="Trailers">Null when there are none.</param>
    private sealed record Outgoing(HttpRequestMessage Request, HttpContent? Content, long? Length, Func<IEnumerable<(string Name, string Value)>>? Trailers);

    /// <summary>The connections of one event loop.</summary>
    private sealed class LoopConnections
    {
        private readonly Lock _lock = new();
        private volatile Http2Connection[] _connections = [];
        private Task<Http2Connection>? _connecting;
        private bool _isClosed;

        public Http2Connection[] Connections => _connections;

        /// <summary>Those who need one at the same time wait for the same one.</summary>
        /// <param name="seen">Those that will not do.</param>
        /// <param name="connect">Makes one, on the event loop that asks.</param>
        public Task<Http2Connection> ConnectAsync(Http2Connection[] seen, Func<Task<Http2Connection>> connect)
        {
            lock (_lock)
            {
                return _connections != seen && _connections.Length > 0 ? Task.FromResult(_connections[^1])
                    : _connecting is { IsCompleted: false } begun ? begun
                    : _connecting = AddAsync(connect);
            }
        }

        /// <summary>They end after their last stream.</summary>
        public void Close()
        {
            lock (_lock)
            {
                _isClosed = true;
            }

            Array.ForEach(_connections, c => c.Leave());
        }

        private async Task<Http2Connection> AddAsync(Func<Task<Http2Connection>> connect)
        {
            var made = await connect().ConfigureAwait(false);
            bool isLate;
            lock (_lock)
            {
                _connections = [.. _connections.Where(c => !c.IsLeaving), made];
                isLate = _isClosed;
            }

            if (isLate)
            {
                made.Leave();
            }

            return made;
        }
    }
}
