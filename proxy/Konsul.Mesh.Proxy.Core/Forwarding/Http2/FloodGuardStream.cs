using System.Runtime.CompilerServices;
using Konsul.Mesh.Transport.Streams;
using Prometheus;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Http2;

/// <summary>Passes the traffic of an untrusted HTTP/2 client through an <see cref="Http2FloodGuard"/>.</summary>
/// <param name="stream">Not owned.</param>
/// <param name="floods">Counts connections closed for flooding.</param>
internal sealed class FloodGuardStream(Stream stream, Http2FloodGuard guard, Counter.Child floods) : DuplexStream
{
    private bool _isCounted;

    /// <summary>Counts the connection as closed for flooding, once.</summary>
    public void CountFlood() => floods.Inc(Interlocked.Exchange(ref _isCounted, true) ? 0 : 1);

    /// <exception cref="IOException">The client exceeded a flood limit, or the stream failed.</exception>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        var count = await stream.ReadAsync(buffer, cancellationToken);
        if (guard.Accepts(buffer.Span[..count]))
        {
            return count;
        }

        CountFlood();
        throw new IOException("HTTP/2 flood: too many resets, control frames or empty frames.");
    }

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        guard.OnSending(buffer.Span);
        return stream.WriteAsync(buffer, cancellationToken);
    }
}
