using Konsul.Mesh.Transport.Streams;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Tcp;

/// <summary>A connection after a 101. The streams that Kestrel and .NET's client give for it cannot be half-closed; the one below them can.</summary>
/// <param name="input">May hold bytes that arrived with the headers. None of the streams is owned.</param>
/// <param name="below">The underlying transport.</param>
/// <param name="written">Completes when all output has reached the transport.</param>
internal sealed class UpgradedStream(Stream input, Stream output, Stream below, Func<Task> written) : DuplexStream
{
    public Stream Below => below;

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        // .NET's client cancels a read by closing its connection, which it does not own here.
        using var cut = cancellationToken.UnsafeRegister(static s => ((Stream)s!).Dispose(), below);
        return await input.ReadAsync(buffer, cancellationToken);
    }

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) => output.WriteAsync(buffer, cancellationToken);

    public override Task FlushAsync(CancellationToken cancellationToken) => written().WaitAsync(cancellationToken);
}
