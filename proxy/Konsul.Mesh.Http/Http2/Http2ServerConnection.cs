using System.Globalization;
using Konsul.Mesh.Http.Frames;
using Konsul.Mesh.Http.Hpack;
using Konsul.Mesh.Net;
using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Http.Http2;

/// <summary>The server's end of a connection that speaks HTTP/2 from its first byte (RFC 9113 section 3.3).</summary>
public sealed class Http2ServerConnection : Http2Connection
{
    private static readonly TimeSpan ChurnInterval = TimeSpan.FromSeconds(1);

    /// <summary>How long a client has to end an upload that got an error. curl 7.88 drops a response that arrives with a reset.</summary>
    private static readonly TimeSpan DeclinedUploadGrace = TimeSpan.FromMilliseconds(250);

    /// <summary>Those uploads, with the timestamps of their responses.</summary>
    private readonly Dictionary<Http2Stream, long> _declined = [];
    private readonly TaskCompletionSource _closed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Stack<CancellationTokenSource> _spareSources = new();
    private readonly Http2ServerOptions _options;
    private readonly Action<Http2ServerStream> _accept;
    private readonly long _maxHandlers;

    /// <summary>Streams that are not disposed yet, reset ones included.</summary>
    private int _handlers;

    /// <summary>Streams that never reached a handler because of the client's resets, since a timestamp.</summary>
    private (int Count, long Since) _churn;

    /// <summary>The two stream IDs between which the client last left a gap.</summary>
    private (int After, int Before) _skipped;
    private TokenBucket? _provokedResets;
    private TokenBucket? _discardedHeaders;
    private int _prefaceRead;
    private bool _hasClosed;

    /// <param name="stream">Owned, and positioned before the client's preface.</param>
    /// <param name="accept">
    /// Takes ownership of each valid request. It runs on the receiving thread after all frames of the same read, and must not block.
    /// </param>
    public Http2ServerConnection(Stream stream, Http2ServerOptions options, TimeProvider time, Action<Http2ServerStream> accept)
        : base(
            stream, time, MaxTextLength(options), options.StreamWindow,
            options.Buffers.InitialWindow(options.ConnectionWindow, divisor: options.IsPublic ? 64 : 8), options.Buffers)
    {
        (_options, _accept, _maxHandlers) = (options, accept, Math.Max(100, 2L * options.MaxStreams));
        if (options.IsPublic)
        {
            IsPublic = true;
            InitialStreamWindow = options.Buffers.InitialWindow(options.StreamWindow, divisor: 8192, minimum: BufferBudget.SmallChunk);
        }

        PutPreface(
            default,
            (Http2Setting.MaxConcurrentStreams, options.MaxStreams),
            (Http2Setting.InitialWindowSize, InitialStreamWindow),
            (Http2Setting.MaxHeaderListSize, options.MaxHeadBytes),
            (Http2Setting.EnableConnectProtocol, 1));
    }

    /// <summary>Whether this end has reported a connection error.</summary>
    public bool HasFailed => Error is not null;

    /// <summary>Whether the connection was ended with ENHANCE_YOUR_CALM.</summary>
    public bool IsFlooded => Error?.Code == Http2ErrorCode.EnhanceYourCalm;

    /// <summary>New streams are refused while more output than this waits. Response heads are not subject to flow control.</summary>
    private int MaxUnflushed => (IsPublic ? 1 : 4) * 1024 * 1024;

    /// <summary>Completes when the connection is closed and its streams are disposed. Fails only if a callback throws.</summary>
    public Task RunAsync()
    {
        Start();
        return _closed.Task;
    }

    /// <summary>
    /// Shuts down gracefully (RFC 9113 section 6.8). The first GOAWAY refuses no stream, since one may be on its way. The second follows
    /// the last stream, and closes the connection.
    /// </summary>
    public void Shutdown()
    {
        DeferredWork after;
        lock (Sync)
        {
            if (!IsLeaving && Streams.Count > 0)
            {
                PutGoAway(int.MaxValue, Http2ErrorCode.None);
            }

            IsLeaving = true;
            after = Settle();
        }

        RunDeferred(after);
    }

    internal void Deliver(Http2ServerStream stream) => _accept(stream);

    private protected override int Receive(ReadOnlySpan<byte> bytes)
    {
        var count = Math.Min(Preface.Length - _prefaceRead, bytes.Length);
        if (count > 0 && !Preface[_prefaceRead..].StartsWith(bytes[..count]))
        {
            throw Violation("Invalid connection preface.");
        }

        _prefaceRead += count;
        return count + base.Receive(bytes[count..]);
    }

    private protected override void ReceiveHeaders(int id, HeaderList fields, bool endStream)
    {
        if (fields.Size > 2L * _options.MaxHeadBytes)
        {
            throw new Http2Exception(Http2ErrorCode.EnhanceYourCalm, "The header list is more than twice the limit.");
        }

        if (id > LastId && id % 2 == 1)
        {
            _skipped = id - LastId > 2 ? (LastId, id) : _skipped;
            LastId = id;
            ReceiveRequest(id, fields, endStream);
        }
        else if (id > _skipped.After && id < _skipped.Before)
        {
            throw Violation("Stream IDs must increase.");
        }
        else if (FindReceiving(id) is { } stream)
        {
            if (!endStream || IsTooLarge(fields) || !ReceivedRequest.TryReadTrailers(fields, out var trailers))
            {
                Reject(stream, Http2ErrorCode.Protocol, Invalid("The request trailers are malformed or too large."));
                return;
            }

            stream.TrailerText = trailers;
            ReceiveEndStream(stream);
        }
        else
        {
            Spend(ref _discardedHeaders, _options.MaxDiscardedHeaders);
        }
    }

    private protected override void Reject(Http2Stream stream, Http2ErrorCode code, Exception failure)
    {
        base.Reject(stream, code, failure);
        Spend(ref _provokedResets, _options.MaxProvokedResets);
    }

    private protected override void ReceiveReset(Http2Stream stream, Http2ErrorCode code)
    {
        Fail(stream, new IOException($"The client reset the stream: {code}."));
        if (stream is Http2ServerStream { IsDelivered: false })
        {
            CountChurn();
        }
    }

    private protected override void OnReleased(Http2Stream stream)
    {
        _handlers--;
        if (stream.HasEnded)
        {
            // A response pays for trailers that crossed it.
            _discardedHeaders?.Refund();
        }

        CompleteIfOver();
        if (((Http2ServerStream)stream).TakeAbortSource() is { } source)
        {
            _spareSources.Push(source);
        }

        if (stream is Http2ServerStream { IsClosed: false, HasEnded: true, IsDeclined: true })
        {
            _declined.Add(stream, Time.GetTimestamp());
            CheckSoon();
        }
        else if (!stream.IsClosed)
        {
            // NO_ERROR asks the client to stop its upload and keep the response (RFC 9113 section 8.1).
            var code = stream.HasEnded ? Http2ErrorCode.None : Http2ErrorCode.Internal;
            ResetStream(stream, code, new IOException("The stream was disposed."));
        }
    }

    private protected override void OnFinished(Http2ErrorCode code) => PutGoAway(LastId, code);

    private protected override void OnClosed(Exception? fault)
    {
        lock (Sync)
        {
            _hasClosed = true;
            if (fault is not null)
            {
                _closed.TrySetException(fault);
            }

            CompleteIfOver();
        }
    }

    private protected override void CheckTimeouts(long now)
    {
        if ((HasSettings ? BlockStartedAt : CreatedAt) is { } since && HasExpired(since, _options.HeadTimeout, now))
        {
            throw new Http2Exception(Http2ErrorCode.Internal, "Timed out waiting for the request headers.");
        }

        if (_handlers == 0)
        {
            _spareSources.Clear();
        }

        ResetDeclined(now);
        LeaveIfIdle(_options.IdleTimeout, now);
    }

    private protected override IOException Lost(Http2Stream stream, bool isUnsent) => new("The client's connection was closed.");

    private protected override IOException Invalid(string reason) => new(reason);

    private protected override IOException Truncated() => new("The request body is shorter than its Content-Length.");

    private protected override IOException WriteFailure(Http2Stream stream) => new("The response has ended or was reset.", stream.Failure);

    private static int MaxTextLength(Http2ServerOptions options) =>
        (int)Math.Min(int.MaxValue, options.MaxHeadBytes + ((long)HpackField.Punctuation * options.MaxHeaderCount));

    private bool IsTooLarge(HeaderList fields) => fields.Size > _options.MaxHeadBytes || fields.Count > _options.MaxHeaderCount;

    private void ResetDeclined(long now)
    {
        foreach (var (stream, since) in _declined)
        {
            if (stream.IsClosed || HasExpired(since, DeclinedUploadGrace, now))
            {
                _declined.Remove(stream);
                ResetStream(stream, Http2ErrorCode.None, new IOException("The stream was disposed."));
            }
        }
    }

    private void CompleteIfOver()
    {
        if (_hasClosed && _handlers == 0)
        {
            _closed.TrySetResult();
        }
    }

    private void ReceiveRequest(int id, HeaderList fields, bool endStream)
    {
        var request = new ReceivedRequest(fields);
        if (Streams.Count >= _options.MaxStreams || Unflushed > MaxUnflushed)
        {
            Refuse(id, Http2ErrorCode.RefusedStream);
        }
        else if (_handlers >= _maxHandlers)
        {
            Refuse(id, Http2ErrorCode.EnhanceYourCalm);
            CountChurn();
        }
        else if (IsTooLarge(fields))
        {
            Respond(id, "431", endStream);
        }
        else if (!request.Validate() || (endStream && request.ContentLength > 0))
        {
            Refuse(id, Http2ErrorCode.Protocol);
        }
        else if (request.LineLength > _options.MaxRequestLineBytes)
        {
            Respond(id, "414", endStream);
        }
        else
        {
            var aborted = _spareSources.TryPop(out var spare) ? spare : new CancellationTokenSource();
            var stream = new Http2ServerStream(request.Scheme, request.Protocol, !endStream, aborted)
            {
                HeadText = request.ToText(),
                HasHead = true,
                HasPeerEnded = endStream,
                Promised = request.ContentLength,
            };
            _handlers++;
            Open(stream, id);
            Raise(stream, StreamEvent.Accepted);
        }
    }

    private void Refuse(int id, Http2ErrorCode code)
    {
        Spend(ref _discardedHeaders, _options.MaxDiscardedHeaders);
        CountReply();
        PutReset(id, code);
    }

    private void Respond(int id, string status, bool hasRequestEnded)
    {
        Spend(ref _discardedHeaders, _options.MaxDiscardedHeaders);
        CountReply();
        var block = HpackWriter.Begin();
        block.WriteKnown(HpackStaticTable.Status, status);
        block.Write("content-length", "0");
        block.Write("date", Time.GetUtcNow().ToString("r", CultureInfo.InvariantCulture));
        PutBlock(id, block.Written, endStream: true);
        if (!hasRequestEnded)
        {
            PutReset(id, Http2ErrorCode.None);
        }
    }

    private void Spend(ref TokenBucket? limit, int burst)
    {
        if (!(limit ??= TokenBucket.ForFlood(burst, Time)).TryTake())
        {
            throw new Http2Exception(Http2ErrorCode.EnhanceYourCalm, "Too many stream errors.");
        }
    }

    /// <summary>Rapid reset (CVE-2023-44487). Resets of delivered streams do not count as long as their handlers end.</summary>
    private void CountChurn()
    {
        var isRecent = _churn.Count > 0 && Time.GetElapsedTime(_churn.Since, HeardAt) < ChurnInterval;
        _churn = isRecent ? (_churn.Count + 1, _churn.Since) : (1, HeardAt);
        if (_churn.Count > _maxHandlers)
        {
            throw new Http2Exception(Http2ErrorCode.EnhanceYourCalm, "Too many streams were reset.");
        }
    }
}
