using System.IO.Pipelines;
using Konsul.Mesh.Http.Hpack;

namespace Konsul.Mesh.Http.Http2;

/// <summary>
/// A request that an <see cref="Http2ServerConnection"/> received. Its head is <c>METHOD target HTTP/1.1</c>, <c>host</c>, and the other
/// fields in lower case, with the cookies joined. No part contains CR, LF or NUL, and the body matches Content-Length.
/// </summary>
/// <remarks>The handler must dispose it. If unfinished it is then reset: NO_ERROR after a complete response, else INTERNAL_ERROR.</remarks>
public sealed class Http2ServerStream : Http2Stream
{
    private volatile CancellationTokenSource? _aborted;

    internal Http2ServerStream(string scheme, string? protocol, bool hasBody, CancellationTokenSource aborted) =>
        (Scheme, Protocol, HasBody, _aborted) = (scheme, protocol, hasBody, aborted);

    /// <summary>The <c>:scheme</c>; http for a plain CONNECT, whose target is its authority.</summary>
    public string Scheme { get; }

    /// <summary>The <c>:protocol</c> of an extended CONNECT (RFC 8441).</summary>
    public string? Protocol { get; }

    /// <summary>False if HEADERS carried END_STREAM.</summary>
    public bool HasBody { get; }

    /// <summary>
    /// Canceled when either end resets the stream or the connection is lost. Its source is reused, so the token must not be used after
    /// <see cref="Http2Stream.Dispose"/>.
    /// </summary>
    public CancellationToken Aborted => _aborted?.Token ?? default;

    /// <summary>Whether the handler was given the stream.</summary>
    internal bool IsDelivered { get; private set; }

    /// <summary>Whether the response is a redirect or an error, after which a client stops its upload.</summary>
    internal bool IsDeclined { get; private set; }

    internal bool IsAborted { get; private set; }

    /// <summary>
    /// Sends a 1xx or the final response head, without connection-specific fields. Does nothing on a closed stream, or for a 1xx after the
    /// final head.
    /// </summary>
    /// <param name="headText">A status line, <c>Name: value</c> lines and an empty line.</param>
    /// <param name="endStream">Whether neither a body nor trailers follow.</param>
    public void WriteHead(ReadOnlySpan<byte> headText, bool endStream)
    {
        var block = HpackWriter.Begin();
        block.WriteResponse(headText);
        var statusClass = headText["HTTP/1.1 ".Length];
        IsDeclined |= statusClass >= '3';
        Connection.WriteBlock(this, block.Written, endStream, isInterim: statusClass == '1');
    }

    /// <summary>Under the lock, on disposal.</summary>
    /// <returns>The source of <see cref="Aborted"/> if another stream can use it.</returns>
    internal CancellationTokenSource? TakeAbortSource()
    {
        if (IsAborted || !IsClosed || _aborted is not { } source || !source.TryReset())
        {
            return null;
        }

        _aborted = null;
        return source;
    }

    internal override bool MarkAborted() => IsAborted = !IsDisposed;

    internal override void Notify(StreamEvent what, PipeScheduler? scheduler)
    {
        switch (what)
        {
            case StreamEvent.Accepted when IsAborted:
                Dispose();
                break;
            case StreamEvent.Accepted:
                IsDelivered = true;
                ((Http2ServerConnection)Connection).Deliver(this);
                break;
            case StreamEvent.Aborted:
                _aborted!.Cancel();
                break;
            default:
                base.Notify(what, scheduler);
                break;
        }
    }
}
