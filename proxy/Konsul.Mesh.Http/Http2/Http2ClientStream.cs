using System.IO.Pipelines;
using Konsul.Mesh.Http.Frames;
using Konsul.Mesh.Http.Messages;

namespace Konsul.Mesh.Http.Http2;

/// <summary>
/// A request's stream on a connection of an <see cref="Http2ConnectionPool"/>. Its head is <c>HTTP/1.1 200 \r\n</c> and the response's
/// fields without the connection-specific ones. Disposing it before its end cancels the request.
/// </summary>
public sealed class Http2ClientStream : Http2Stream
{
    /// <param name="method">Matters only for a request without a body.</param>
    /// <param name="hasRequestBody">False if the request ends with its head.</param>
    internal Http2ClientStream(HttpMethod method, bool hasRequestBody)
    {
        IsHead = method == HttpMethod.Head;
        IsRepeatable = !hasRequestBody && HttpSyntax.IsSafe(method.Method);
        HasRequestBody = hasRequestBody;
    }

    /// <summary>Of the final response; 0 until it has arrived.</summary>
    public int Status { get; internal set; }

    /// <summary>Whether the response has no body, whatever its Content-Length says.</summary>
    internal bool IsHead { get; }

    /// <summary>Whether the request may be sent again if the connection is lost before the response.</summary>
    internal bool IsRepeatable { get; }

    internal bool HasRequestBody { get; }

    /// <summary>Matters only for a request without a body.</summary>
    internal bool IsGrpc { get; init; }

    /// <summary>1xx responses that were not taken yet; null if they are discarded.</summary>
    internal Queue<(int Status, List<HeaderField> Fields)>? Interim { get; set; }

    internal int InterimCount { get; set; }

    /// <summary>Completes on any response or failure; set for a body that waits for 100 Continue.</summary>
    internal TaskCompletionSource? Continue { get; init; }

    /// <summary>Copies the content of an <see cref="HttpRequestMessage"/>; null until it starts.</summary>
    internal Http2RequestBody? Upload { get; set; }

    internal Http2ClientConnection Client => (Http2ClientConnection)Connection;

    /// <summary>Waits for the final response head. It counts as a read of no bytes, and precedes all others.</summary>
    /// <exception cref="UnprocessedException">The upstream did not act on the request.</exception>
    /// <exception cref="IOException">The response is invalid, or the stream was reset or lost its connection.</exception>
    public ValueTask<int> WaitForHeadAsync() =>
        !Client.TryReadHead(this, out var failure) ? new ValueTask<int>(this, ReadToken)
        : failure is null ? default
        : ValueTask.FromException<int>(failure);

    /// <summary>Also passes on the 1xx responses, if the stream keeps them.</summary>
    public async ValueTask<int> WaitForHeadAsync(IInformationalResponseWriter interim)
    {
        await WaitForHeadAsync();
        while (Client.TakeInterim(this) is { } hints)
        {
            await interim.SendAsync(hints.Status, hints.Fields);
            await WaitForHeadAsync();
        }

        return 0;
    }

    /// <summary>Resets the stream on cancellation; reads then throw an <see cref="OperationCanceledException"/>.</summary>
    internal CancellationTokenRegistration CancelOn(CancellationToken cancellation) => cancellation.UnsafeRegister(
        static (state, token) =>
        {
            var stream = (Http2ClientStream)state!;
            stream.Connection.Reset(stream, Http2ErrorCode.Cancel, new OperationCanceledException("The request was canceled.", token));
        },
        this);

    internal override bool MarkAborted()
    {
        Continue?.TrySetResult();
        return !HasEnded && Upload is not null;
    }

    internal override void Notify(StreamEvent what, PipeScheduler? scheduler)
    {
        if (what == StreamEvent.Aborted)
        {
            Upload!.Stop();
        }
        else
        {
            base.Notify(what, scheduler);
        }
    }
}
