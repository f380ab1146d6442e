using System.Runtime.CompilerServices;

namespace Konsul.Mesh.Transport.Connections;

/// <summary>
/// What Kestrel writes to. It expects to hear of a client that has gone by the end of the connection, and logs a write that fails as an error of
/// its own: so such a write ends the connection instead.
/// </summary>
internal sealed class AbortingOutput(StreamConnection connection) : DuplexStream
{
    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) => throw new NotSupportedException();

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
    public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        try
        {
            await connection.Stream.WriteAsync(buffer, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException)
        {
            connection.Abort();
        }
    }

    /// <summary>No stream of a connection holds anything back.</summary>
    public override Task FlushAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
