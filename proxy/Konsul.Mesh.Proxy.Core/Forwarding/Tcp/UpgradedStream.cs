using Konsul.Mesh.Http.Streams;
using Konsul.Mesh.Transport.Connections;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Tcp;

/// <summary>
/// A client's connection after a 101. Kestrel's streams cannot be half-closed, so a relay uses the connection below them: it reads through
/// a <see cref="HandoverRelayReader"/>, and writes once Kestrel's output has been flushed.
/// </summary>
/// <param name="connection">Not owned.</param>
/// <param name="output">Kestrel's; not owned.</param>
internal sealed class UpgradedStream(StreamConnection connection, Stream output) : WriteOnlyStream
{
    public StreamConnection Connection => connection;

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
        output.WriteAsync(buffer, cancellationToken);

    public override Task FlushAsync(CancellationToken cancellationToken) => connection.Written.WaitAsync(cancellationToken);
}
