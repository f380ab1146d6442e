using Konsul.Mesh.Http.Streams;
using Prometheus;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Kestrel;

/// <summary>Passes the input of an untrusted HTTP/2 client through an <see cref="Http2FloodGuard"/>.</summary>
/// <param name="stream">Not owned.</param>
/// <param name="floods">Counts connections closed for flooding.</param>
internal sealed class FloodGuardStream(Stream stream, Http2FloodGuard guard, Counter.Child floods) : ReadOnlyStream
{
    /// <exception cref="IOException">The client exceeded a flood limit, or the stream failed.</exception>
    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        var count = await stream.ReadAsync(buffer, cancellationToken);
        if (guard.Accepts(buffer.Span[..count]))
        {
            return count;
        }

        floods.Inc();
        throw new IOException("HTTP/2 flood: too many resets, control frames or empty frames.");
    }
}
