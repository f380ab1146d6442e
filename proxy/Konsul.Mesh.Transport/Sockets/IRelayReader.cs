namespace Konsul.Mesh.Transport.Sockets;

/// <summary>Reads one direction of a relay in chunks. It holds the current chunk, and no buffer while it waits for the next.</summary>
public interface IRelayReader : IDisposable
{
    /// <summary>The largest chunk that is copied: three TLS records.</summary>
    const int MaxCopiedChunk = 48 * 1024;

    /// <summary>The current chunk; empty if it is spliced, and so never leaves the kernel.</summary>
    ReadOnlySpan<byte> Chunk { get; }

    /// <summary>Drops the current chunk, which must have been written, and reads the next.</summary>
    /// <returns>Its length; 0 at the end of the input.</returns>
    ValueTask<int> ReadAsync(CancellationToken cancellation);

    /// <summary>Writes all of the current chunk.</summary>
    ValueTask WriteToAsync(Stream destination, CancellationToken cancellation);
}
