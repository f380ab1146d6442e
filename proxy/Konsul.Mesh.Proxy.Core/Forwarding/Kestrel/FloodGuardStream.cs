using Konsul.Mesh.Http.Streams;
using Prometheus;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Kestrel;

/// <summary>What an HTTP/2 client from outside sends, until it sends too much that is idle.</summary>
/// <param name="stream">Not owned.</param>
/// <param name="guard">Judges it.</param>
/// <param name="floods">Counts who was cut off.</param>
internal sealed class FloodGuardStream(Stream stream, Http2FloodGuard guard, Counter.Child floods) : ReadOnlyStream
{
    /// <exception cref="IOException">The client is cut off, or the stream broke.</exception>
    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        var count = await stream.ReadAsync(buffer, cancellationToken).ConfigureAwait(false);
        if (guard.Accepts(buffer.Span[..count]))
        {
            return count;
        }

        floods.Inc();
        throw new IOException("The client floods the connection with idle frames.");
    }
}
