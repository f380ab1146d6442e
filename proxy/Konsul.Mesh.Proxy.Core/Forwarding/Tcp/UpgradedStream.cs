using Konsul.Mesh.Http.Streams;
using Konsul.Mesh.Transport.Connections;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Tcp;

/// <summary>
/// A client's connection after a 101. A relay reads it through a <see cref="HandoverRelayReader"/>, and writes once Kestrel's output
/// has been sent.
/// </summary>
/// <param name="connection">Not owned.</param>
internal sealed class UpgradedStream(StreamConnection connection) : WriteOnlyStream
{
    public StreamConnection Connection => connection;

    public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        await FlushAsync(cancellationToken);
        await connection.Stream.WriteAsync(buffer, cancellationToken);
    }

    public override Task FlushAsync(CancellationToken cancellationToken) => connection.Written.WaitAsync(cancellationToken);
}
