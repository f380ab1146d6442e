using System.Runtime.CompilerServices;
using Konsul.Mesh.Http.Frames;
using Konsul.Mesh.Http.Http2;
using Konsul.Mesh.Transport.Streams;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Http2;

/// <summary>Both directions of a stream after an extended CONNECT (RFC 8441). It refers to no feature, so those can be freed.</summary>
/// <param name="stream">Not owned.</param>
internal sealed class Http2TunnelStream(Http2ServerStream stream) : DuplexStream
{
    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        stream.ReadAsync(buffer, cancellationToken);

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        var writing = buffer.IsEmpty ? ValueTask.CompletedTask : stream.WriteAsync(buffer, endStream: false);
        return writing.IsCompleted ? writing : WaitAsync(writing, cancellationToken);
    }

    /// <summary>Part of the data may be sent already, so a canceled write resets the stream.</summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
    private async ValueTask WaitAsync(ValueTask writing, CancellationToken cancellation)
    {
        using var reset = cancellation.UnsafeRegister(static s => ((Http2ServerStream)s!).Reset(Http2ErrorCode.Internal), stream);
        await writing;
    }
}
