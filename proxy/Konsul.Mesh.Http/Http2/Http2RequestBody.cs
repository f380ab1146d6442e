using Konsul.Mesh.Http.Frames;
using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Http.Streams;

namespace Konsul.Mesh.Http.Http2;

/// <summary>Writes a request body as DATA frames while the response is being read. Only flow control delays it.</summary>
internal sealed class Http2RequestBody(Http2ClientStream stream) : WriteOnlyStream
{
    private readonly CancellationTokenSource _stop = new();

    /// <summary>Cancels the copy from the content.</summary>
    public void Stop() => _stop.Cancel();

    /// <summary>Sends the content and ends the stream. Never throws: the response decides.</summary>
    /// <param name="content">Copied once.</param>
    /// <param name="trailers">Called after the copy; null for none.</param>
    /// <param name="continueTimeout">How long to wait for 100 Continue, if the client expects it (RFC 9110 section 10.1.1).</param>
    public async Task RunAsync(
        HttpContent content, Func<IEnumerable<(string Name, string Value)>>? trailers, TimeSpan continueTimeout, TimeProvider time)
    {
        if (stream.Continue is { } word)
        {
            await word.Task.WaitAsync(continueTimeout, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        if (!stream.Client.TryBeginUpload(stream, this))
        {
            return;
        }

        try
        {
            await content.CopyToAsync(this, null, _stop.Token);
            var block = RequestHeaderBlock.OfTrailers(trailers?.Invoke() ?? []);
            stream.Client.WriteBlock(stream, block.Written, endStream: true);
        }
        catch (Exception e)
        {
            // If the client aborted, the app must not accept the partial body. If the app aborted, the reset has no effect.
            stream.Client.Reset(stream, Http2ErrorCode.Cancel, ResponseErrors.Truncated(e));
        }
    }

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        var writing = buffer.IsEmpty ? ValueTask.CompletedTask : stream.WriteAsync(buffer, endStream: false);
        return writing.IsCompleted ? writing : WaitAsync(writing, cancellationToken);
    }

    /// <summary>There is nothing to flush.</summary>
    public override Task FlushAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>Part of the write may have been sent, so canceling it cancels the request.</summary>
    private async ValueTask WaitAsync(ValueTask writing, CancellationToken cancellation)
    {
        using var registration = stream.CancelOn(cancellation);
        await writing;
    }
}
