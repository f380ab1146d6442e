using Konsul.Mesh.Http.Frames;
using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Http.Streams;

namespace Konsul.Mesh.Http.Http2;

/// <summary>Writes a request body as DATA frames while the response is being read. Only flow control delays it.</summary>
internal sealed class Http2RequestBody(Http2Connection connection, Http2Stream stream) : WriteOnlyStream
{
    private readonly CancellationTokenSource _stop = new();

    /// <summary>Nobody wants the rest: the copy into this ends as cancelled.</summary>
    public void Stop() => _stop.Cancel();

    /// <summary>Sends all of it, and the end. Never throws: the response decides.</summary>
    /// <param name="content">Copied once.</param>
    /// <param name="trailers">Asked when it was; null for none.</param>
    /// <param name="continueTimeout">How long to wait for a word of the other end, where the client wants that (RFC 9110 section 10.1.1).</param>
    /// <param name="time">The clock.</param>
    public async Task RunAsync(HttpContent content, Func<IEnumerable<(string Name, string Value)>>? trailers, TimeSpan continueTimeout, TimeProvider time)
    {
        if (stream.Continue is { } word)
        {
            await word.Task.WaitAsync(continueTimeout, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        if (!connection.TryBegin(stream, this))
        {
            return;
        }

        try
        {
            await content.CopyToAsync(this, null, _stop.Token).ConfigureAwait(false);
            connection.End(stream, trailers?.Invoke());
        }
        catch (Exception e)
        {
            // The client broke off: the app must not take what it has for the whole. If the app did, this comes too late to matter.
            connection.Close(stream, Http2ErrorCode.Cancel, ResponseErrors.Truncated(e));
        }
    }

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        try
        {
            return buffer.IsEmpty || connection.Write(stream, buffer) ? ValueTask.CompletedTask : WaitAsync(cancellationToken);
        }
        catch (IOException e)
        {
            return ValueTask.FromException(e);
        }
    }

    /// <summary>There is nothing to flush.</summary>
    public override Task FlushAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public override void Flush()
    {
        // As FlushAsync.
    }

    /// <summary>What was sent of it cannot be taken back: the request is over with the write.</summary>
    private async ValueTask WaitAsync(CancellationToken cancellation)
    {
        using var registration = cancellation.UnsafeRegister(static (s, token) => ((Http2Stream)s!).Cancel(token), stream);
        await stream.Written.ConfigureAwait(false);
    }
}
