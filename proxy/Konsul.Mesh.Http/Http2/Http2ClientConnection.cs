using Konsul.Mesh.Http.Frames;
using Konsul.Mesh.Http.Hpack;
using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Http.Http2;

/// <summary>The client's end of a connection that speaks HTTP/2 from its first byte (RFC 9113 section 3.3).</summary>
/// <remarks>
/// It carries the calls of many clients, which the server takes for one. So it stays below the resets for which servers close a connection,
/// and keeps an upload that the server does not read from blocking the others (docs/internals/isolation.md).
/// </remarks>
internal sealed class Http2ClientConnection : Http2Connection
{
    public const int StreamWindow = 1024 * 1024;

    /// <summary>Has room for the windows of all streams, so that unread responses never hold up the others.</summary>
    private const int ConnectionWindow = MaxResets * StreamWindow;

    /// <summary>The bytes by which the streams' windows may grow on a long path, in total.</summary>
    private const int MaxWindowGrowth = 32 * 1024 * 1024;

    /// <summary>1xx responses per request.</summary>
    private const int MaxInterim = 32;

    /// <summary>The resets that a connection sends at most, if all its streams are canceled. Netty closes it after more.</summary>
    private const int MaxResets = 200;

    /// <summary>How long the connection's window may stand still before its stalled uploads give way.</summary>
    public static readonly TimeSpan StallTimeout = TimeSpan.FromSeconds(10);
    private const int MaxReservedCredit = 128 * 1024;
    private static readonly TimeSpan SettingsTimeout = TimeSpan.FromSeconds(20);
    private readonly TaskCompletionSource _ready = new();

    /// <summary>Timestamp since which the server has returned none of its full connection window.</summary>
    private long? _stalledSince;

    /// <param name="stream">Owned.</param>
    /// <param name="maxHeadBytes">The size limit of a response head, and of its trailers.</param>
    public Http2ClientConnection(Stream stream, int maxHeadBytes, BufferBudget buffers, TimeProvider time)
        : base(stream, time, maxHeadBytes, StreamWindow, ConnectionWindow, buffers)
    {
        // A client gains nothing from failing its other requests over a late frame.
        LastResetId = int.MaxValue;
        WindowGrowthBudget = MaxWindowGrowth;

        // Unlike a server's, it may be below the protocol's default: the SETTINGS precede every stream.
        InitialStreamWindow = buffers.InitialWindow(StreamWindow, divisor: 4096, minimum: BlockPool.LargeBlock);
        PutPreface(Preface, (Http2Setting.EnablePush, 0), (Http2Setting.InitialWindowSize, InitialStreamWindow));
    }

    /// <summary>How long it is kept unused.</summary>
    public required TimeSpan IdleTimeout { get; init; }

    /// <summary>How long it takes new streams.</summary>
    public required TimeSpan Lifetime { get; init; }

    /// <summary>Whether it never took a stream and never will.</summary>
    public bool IsUseless => LastId == 0 && (IsLeaving || PeerMaxStreams == 0);

    /// <summary>Starts the connection, and completes when the upstream has sent its SETTINGS. Called once.</summary>
    /// <param name="transportTime">Limits the wait.</param>
    /// <exception cref="IOException">The upstream does not speak HTTP/2, closed the connection, or stayed silent.</exception>
    public async Task BeginAsync(TimeProvider transportTime)
    {
        using var deadline = transportTime.CreateTimer(
            static c => ((Http2ClientConnection)c!).CloseUnlessReady(), this, SettingsTimeout, Timeout.InfiniteTimeSpan);
        Start();
        await _ready.Task;
    }

    /// <summary>Sends a request's header block on a new stream.</summary>
    /// <returns>False if the connection takes no more streams at present.</returns>
    public bool TryOpen(Http2ClientStream stream, ReadOnlySpan<byte> block)
    {
        DeferredWork after;
        lock (Sync)
        {
            // Uploads that have filled the server's window would hold up a new one. It gets another connection instead.
            var isBlocked = stream.HasRequestBody && SharedCredit < SmallWrite;
            if (IsLeaving || isBlocked || Streams.Count >= Math.Min(PeerMaxStreams, MaxResets - ResetsSent))
            {
                return false;
            }

            LastId = (LastId + 1) | 1;
            IsLeaving = LastId == int.MaxValue || ResetsSent >= MaxResets / 2;
            Open(stream, LastId);
            stream.HasEnded = !stream.HasRequestBody;

            // A gRPC server waits for a DATA frame even if the call has no messages.
            var endsWithData = stream is { HasEnded: true, IsGrpc: true };
            PutBlock(LastId, block, endStream: stream.HasEnded && !endsWithData);
            if (endsWithData)
            {
                Put(FrameType.Data, FrameHeader.EndStream, LastId, 0);
            }

            after = Settle();
        }

        RunDeferred(after);
        return true;
    }

    /// <summary>Closes the connection after its last stream.</summary>
    public void Leave()
    {
        DeferredWork after;
        lock (Sync)
        {
            IsLeaving = true;
            after = Settle();
        }

        RunDeferred(after);
    }

    /// <summary>Waits for the final head, or for a 1xx response if those are kept.</summary>
    /// <returns>False if the wait is pending.</returns>
    public bool TryReadHead(Http2ClientStream stream, out Exception? failure)
    {
        lock (Sync)
        {
            var hasArrived = stream.HasHead || stream.Interim is { Count: > 0 };
            failure = hasArrived ? null : stream.Failure;
            if (hasArrived || failure is not null)
            {
                return true;
            }

            stream.BeginRead(default, default);
            return false;
        }
    }

    public (int Status, List<HeaderField> Fields)? TakeInterim(Http2ClientStream stream)
    {
        lock (Sync)
        {
            return stream.Interim is { Count: > 0 } interim ? interim.Dequeue() : null;
        }
    }

    /// <returns>False if the body is not wanted: the stream is closed, or a final response came instead of 100 Continue.</returns>
    public bool TryBeginUpload(Http2ClientStream stream, Http2RequestBody upload)
    {
        lock (Sync)
        {
            if (stream.IsClosed || stream is { Continue: not null, HasHead: true })
            {
                return false;
            }

            stream.Upload = upload;
            return true;
        }
    }

    private protected override void ReceiveHeaders(int id, HeaderList fields, bool endStream)
    {
        if (FindReceiving(id) is not Http2ClientStream stream)
        {
            return;
        }

        try
        {
            if (fields.IsTruncated)
            {
                throw ResponseErrors.TooLarge($"Response headers exceed {MaxHeadBytes} bytes.");
            }

            if (stream.HasHead)
            {
                stream.TrailerText = endStream ? ResponseHeaderBlock.ReadTrailers(fields) : throw Invalid("Trailers without END_STREAM.");
            }
            else
            {
                ReceiveHead(stream, fields, endStream);
            }
        }
        catch (HttpIOException e)
        {
            Reject(stream, Http2ErrorCode.Protocol, e);
            return;
        }

        if (endStream)
        {
            ReceiveEndStream(stream);
        }
    }

    private protected override void ReceiveReset(Http2Stream stream, Http2ErrorCode code)
    {
        var reason = $"The upstream reset the stream: {code}.";
        Fail(stream, code == Http2ErrorCode.RefusedStream
            ? new UnprocessedException("The upstream refused the stream (REFUSED_STREAM).")
            : new HttpIOException(HttpRequestError.ResponseEnded, reason, new HttpProtocolException((uint)code, reason, null)));
    }

    private protected override void ReceiveGoAway(int lastStream)
    {
        base.ReceiveGoAway(lastStream);
        foreach (var stream in Streams.Values.Where(s => s.Id > lastStream).ToList())
        {
            Fail(stream, new UnprocessedException("The upstream sent GOAWAY before processing the request."));
        }
    }

    /// <summary>After a complete response, the content of an <see cref="HttpRequestMessage"/> is still sent to its end.</summary>
    private protected override void OnReleased(Http2Stream stream)
    {
        if (stream is not ({ IsClosed: true } or Http2ClientStream { HasPeerEnded: true, Upload: not null }))
        {
            ResetStream(stream, Http2ErrorCode.Cancel, Truncated());
        }
    }

    private protected override void OnReceived()
    {
        if (Error is { } error)
        {
            _ready.TrySetException(Invalid(error.Message));
        }
        else if (HasSettings)
        {
            _ready.TrySetResult();
        }
    }

    private protected override void OnFinished(Http2ErrorCode code)
    {
        if (code != Http2ErrorCode.None)
        {
            PutGoAway(0, code);
        }
    }

    private protected override void OnClosed(Exception? fault)
    {
        if (!_ready.Task.IsCompleted)
        {
            OnReceived();
            _ready.TrySetException(new UnprocessedException("The upstream closed the connection before sending SETTINGS."));
        }
    }

    /// <summary>No PINGs: gRPC servers in C and Go disconnect clients that ping idle streams. TCP detects a vanished peer.</summary>
    private protected override void CheckTimeouts(long now)
    {
        LeaveIfIdle(IdleTimeout, now);
        CheckStall(now);
        IsLeaving = IsLeaving || ResetsSent >= MaxResets / 2 || (Lifetime > TimeSpan.Zero && HasExpired(CreatedAt, Lifetime, now));
    }

    /// <summary>A window of the protocol's default size is too small to set a part aside.</summary>
    private protected override void OnConnectionCredit(long credit)
    {
        _stalledSince = null;
        if (credit > 2 * InitialWindow)
        {
            ReservedCredit = Math.Max(ReservedCredit, Math.Min(credit / 8, MaxReservedCredit));
        }
    }

    /// <summary>A safe request that met the close of a reused connection can be repeated (RFC 9110 section 9.2.2).</summary>
    private protected override IOException Lost(Http2Stream stream, bool isUnsent) =>
        isUnsent || stream is Http2ClientStream { IsRepeatable: true, Id: > 1, HasHead: false }
            ? new UnprocessedException("The upstream closed the connection before receiving the request.")
            : Truncated();

    private protected override IOException Invalid(string reason) => ResponseErrors.Invalid(reason);

    private protected override IOException Truncated() => ResponseErrors.Truncated();

    private protected override IOException WriteFailure(Http2Stream stream) =>
        new("The upstream stopped reading the request body.", stream.Failure);

    private void CloseUnlessReady()
    {
        bool isReady;
        lock (Sync)
        {
            isReady = HasSettings;
        }

        if (!isReady)
        {
            Close(unprocessed: false);
        }
    }

    /// <summary>
    /// Kestrel and others return connection credit only as the app reads, so unread uploads can take the whole window. Small messages then
    /// live on the reserve. Once that is used up too, and the window has stood still for long, the stream that holds the most is reset.
    /// </summary>
    private void CheckStall(long now)
    {
        if (SharedCredit > 0 || !HasExpired(_stalledSince ??= now, StallTimeout, now))
        {
            return;
        }

        IsLeaving = true;
        var isExhausted = SharedCredit + ReservedCredit == 0;
        var bystanders = Streams.Values.Where(s => s is { HasEnded: false, Write: null or { Unsent.IsEmpty: true } or { IsSmall: true } });
        if (!bystanders.Any())
        {
            // The server may return credit only once all of it is used.
            ReservedCredit = 0;
        }
        else if (isExhausted && bystanders.Any(s => s.Write is { IsQueued: true, Unsent.IsEmpty: false })
            && Streams.Values.Where(s => s.Write is not { IsSmall: true, Unsent.IsEmpty: false }).MaxBy(UnreturnedCredit) is { } holder
            && UnreturnedCredit(holder) > SmallWrite)
        {
            ResetStream(holder, Http2ErrorCode.Cancel, new IOException("The stalled upload was reset, because it blocked other requests."));
        }
    }

    private void ReceiveHead(Http2ClientStream stream, HeaderList fields, bool endStream)
    {
        var text = ResponseHeaderBlock.ReadHead(fields, out var status, out var length);
        if (status >= 200)
        {
            (stream.HeadText, stream.Status, stream.HasHead) = (text, status, true);
            stream.Promised = stream.IsHead || status is 204 or 304 ? -1 : length;
            Wake(stream);
        }
        else if (endStream || ++stream.InterimCount > MaxInterim)
        {
            throw Invalid("Informational responses without a final response.");
        }
        else
        {
            if (status != 100 && stream.Interim is { } interim)
            {
                interim.Enqueue((status, HeaderText.Parse(text, hasStartLine: true)));
                Wake(stream);
            }

            HeaderText.Return(text);
        }

        stream.Continue?.TrySetResult();
    }
}
