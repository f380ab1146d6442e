using System.Text;
using Konsul.Mesh.Http.Hpack;
using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Transport.Loops;

namespace Konsul.Mesh.Http.Http2;

/// <summary>
/// A pool of HTTP/2 connections to one address. Each event loop uses its own connection and opens another at the peer's stream limit.
/// Timeouts come from the caller's token, which resets the stream.
/// </summary>
/// <remarks>
/// A request without a body is retried once if it was unprocessed or is safe. With a body, an <see cref="UnprocessedException"/>
/// tells the caller to retry instead.
/// </remarks>
public sealed class Http2ConnectionPool : HttpMessageHandler
{
    private readonly HttpPoolOptions _options;
    private readonly Func<CancellationToken, ValueTask<Stream>> _dial;
    private readonly TimeProvider _time;
    private readonly LoopConnections[] _perLoop;

    /// <param name="lanes">
    /// The number of parallel connections while the peer's stream limit is not reached. Each event loop uses one.
    /// </param>
    /// <param name="dial">Opens a connection, within its own time limit.</param>
    public Http2ConnectionPool(HttpPoolOptions options, int lanes, Func<CancellationToken, ValueTask<Stream>> dial, TimeProvider time)
    {
        (_options, _dial, _time) = (options, dial, time);
        _perLoop = [.. Enumerable.Range(0, Math.Max(1, lanes)).Select(_ => new LoopConnections())];
    }

    /// <summary>How long an unused connection is kept.</summary>
    public required TimeSpan IdleTimeout { get; init; }

    /// <summary>How long a connection takes new requests; infinite by default.</summary>
    public TimeSpan Lifetime { get; init; } = Timeout.InfiniteTimeSpan;

    /// <summary>Sends all requests with the scheme https. Kestrel, for one, requires that over TLS.</summary>
    public bool IsHttps { get; init; }

    /// <summary>The connections of the current event loop, or of the current core outside of a loop.</summary>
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

    /// <summary>Sends a request head on a connection of the calling event loop.</summary>
    /// <param name="headText">A request line, <c>Name: value</c> lines and an empty line. Connection-specific fields are dropped.</param>
    /// <param name="endStream">Whether neither a body nor trailers follow.</param>
    /// <param name="keepsInterim">Whether 1xx responses are kept for the caller.</param>
    /// <returns>Null if no connection takes a stream at present.</returns>
    public Http2ClientStream? TryBegin(ReadOnlySpan<byte> headText, bool endStream, bool keepsInterim = false)
    {
        if (Own.Connections is not [_, ..] connections)
        {
            return null;
        }

        var block = HpackWriter.Begin();
        block.WriteRequest(headText, IsHttps);
        var stream = new Http2ClientStream(MethodOf(headText), hasRequestBody: !endStream)
        {
            Interim = keepsInterim ? [] : null,
            IsGrpc = endStream && headText.StartsWith("POST "u8) && headText.IndexOf(": application/grpc"u8) >= 0,
        };
        return TryOpen(connections, stream, block);
    }

    /// <summary>Like <see cref="TryBegin"/>, but opens a connection if needed. The dial function's exceptions pass through.</summary>
    /// <param name="headText">Must stay valid until this completes.</param>
    /// <param name="endStream">Whether neither a body nor trailers follow.</param>
    /// <param name="cancellation">Cancels only the wait for a connection.</param>
    /// <exception cref="IOException">The upstream closed the new connection, takes no streams, or does not speak HTTP/2.</exception>
    public ValueTask<Http2ClientStream> BeginAsync(
        ReadOnlyMemory<byte> headText, bool endStream, bool keepsInterim, CancellationToken cancellation) => OpenAsync(
        static (pool, s) => pool.TryBegin(s.headText.Span, s.endStream, s.keepsInterim), (headText, endStream, keepsInterim), cancellation);

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        var trailers = request.GetTrailers();
        var declaresLength = request.Content?.Headers.NonValidated.Contains("Content-Length") is true;
        var length = trailers is null ? request.Content?.Headers.ContentLength : null;

        // Empty content may only be there to carry headers such as Content-Type.
        var sentLength = length == 0 && !declaresLength ? null : length;
        var outgoing = new Outgoing(request, length == 0 ? null : request.Content, sentLength, trailers);
        try
        {
            try
            {
                return await SendAsync(outgoing, cancellationToken);
            }
            catch (UnprocessedException) when (outgoing.Content is null)
            {
                return await SendAsync(outgoing, cancellationToken);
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

    /// <summary>A name longer than any standard one counts as POST, which is not safe either.</summary>
    private static HttpMethod MethodOf(ReadOnlySpan<byte> headText)
    {
        Span<char> name = stackalloc char["OPTIONS".Length];
        var length = headText.IndexOf((byte)' ');
        return length > name.Length || headText.StartsWith("POST "u8)
            ? HttpMethod.Post
            : HttpMethod.Parse(name[..Encoding.Latin1.GetChars(headText[..length], name)]);
    }

    private static Http2ClientStream? TryOpen(Http2ClientConnection[] connections, Http2ClientStream stream, HpackWriter block)
    {
        foreach (var connection in connections)
        {
            if (connection.TryOpen(stream, block.Written))
            {
                return stream;
            }
        }

        return null;
    }

    private async Task<HttpResponseMessage> SendAsync(Outgoing outgoing, CancellationToken cancellation)
    {
        var (request, content, _, trailers) = outgoing;
        var interim = request.GetInformationalWriter();
        var stream = TryOpen(outgoing)
            ?? await OpenAsync(static (pool, o) => pool.TryOpen(o), outgoing, cancellation);
        var body = new Http2ResponseBody(stream, cancellation);
        var upload = content is null ? null : new Http2RequestBody(stream);
        var sending = Task.CompletedTask;
        try
        {
            sending = upload?.RunAsync(content!, trailers, _options.ContinueTimeout, _time) ?? sending;
            await (interim is null ? stream.WaitForHeadAsync() : stream.WaitForHeadAsync(interim));
            return body.CreateResponse(request);
        }
        catch
        {
            body.Dispose();
            upload?.Stop();

            // A retry must be the only reader of the request body.
            await sending;
            throw;
        }
    }

    /// <returns>Null if no connection of this event loop takes the request.</returns>
    private Http2ClientStream? TryOpen(Outgoing outgoing)
    {
        if (Own.Connections is not [_, ..] connections)
        {
            return null;
        }

        var (request, content, length, _) = outgoing;
        var waitsForContinue = content is not null && request.Headers.ExpectContinue == true;
        var stream = new Http2ClientStream(request.Method, hasRequestBody: content is not null)
        {
            Interim = request.GetInformationalWriter() is null ? null : [],
            IsGrpc = content is null && request.Method == HttpMethod.Post
                && request.Content?.Headers.ContentType?.MediaType?.StartsWith("application/grpc", StringComparison.Ordinal) is true,
            Continue = waitsForContinue ? new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously) : null,
        };
        return TryOpen(connections, stream, RequestHeaderBlock.Of(request, length, IsHttps));
    }

    /// <summary>Opens connections until one takes the request.</summary>
    private async ValueTask<Http2ClientStream> OpenAsync<T>(
        Func<Http2ConnectionPool, T, Http2ClientStream?> tryOpen, T request, CancellationToken cancellation)
    {
        Http2ClientConnection? made = null;
        while (true)
        {
            // Read before the attempt: a connection that is added during it must be tried before another is opened.
            var lane = Own;
            var tried = lane.Connections;
            if (tryOpen(this, request) is { } stream)
            {
                return stream;
            }

            if (made is { IsUseless: true })
            {
                throw new UnprocessedException("The upstream accepts connections but no streams.");
            }

            made = await lane.ConnectAsync(tried, ConnectAsync).WaitAsync(cancellation);
        }
    }

    private async Task<Http2ClientConnection> ConnectAsync()
    {
        var stream = await _dial(CancellationToken.None);
        var connection = new Http2ClientConnection(stream, _options.MaxResponseHeadBytes, _options.Buffers, _time)
        {
            IdleTimeout = IdleTimeout,
            Lifetime = Lifetime,
        };
        await connection.BeginAsync(_options.TransportTime);
        return connection;
    }

    /// <param name="Content">Null when it has no bytes.</param>
    /// <param name="Length">Null if unknown.</param>
    /// <param name="Trailers">Null when there are none.</param>
    private sealed record Outgoing(
        HttpRequestMessage Request, HttpContent? Content, long? Length, Func<IEnumerable<(string Name, string Value)>>? Trailers);

    /// <summary>The connections of one event loop.</summary>
    private sealed class LoopConnections
    {
        private readonly Lock _lock = new();
        private volatile Http2ClientConnection[] _connections = [];
        private Task<Http2ClientConnection>? _connecting;
        private bool _isClosed;

        public Http2ClientConnection[] Connections => _connections;

        /// <summary>Concurrent callers share one connection attempt.</summary>
        /// <param name="seen">The connections that the caller found unusable.</param>
        /// <param name="connect">Opens a connection on the calling event loop.</param>
        public Task<Http2ClientConnection> ConnectAsync(Http2ClientConnection[] seen, Func<Task<Http2ClientConnection>> connect)
        {
            lock (_lock)
            {
                return _connections != seen && _connections.Length > 0 ? Task.FromResult(_connections[^1])
                    : _connecting is { IsCompleted: false } begun ? begun
                    : _connecting = AddAsync(connect);
            }
        }

        /// <summary>Closes each connection after its last stream.</summary>
        public void Close()
        {
            lock (_lock)
            {
                _isClosed = true;
            }

            Array.ForEach(_connections, c => c.Leave());
        }

        private async Task<Http2ClientConnection> AddAsync(Func<Task<Http2ClientConnection>> connect)
        {
            var made = await connect();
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
