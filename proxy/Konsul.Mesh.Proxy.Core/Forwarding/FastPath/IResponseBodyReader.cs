namespace Konsul.Mesh.Proxy.Core.Forwarding.FastPath;

/// <summary>The body of a fast path response. Failures surface as <see cref="IOException"/> or a cancellation.</summary>
internal interface IResponseBodyReader
{
    /// <summary>About how many bytes of the response body the next read may return.</summary>
    long SizeHint { get; }

    /// <summary>Whether the response body has been read to its end. Not while a read is pending.</summary>
    bool HasEnded { get; }

    /// <summary>Reads the response body. An empty buffer waits for data or the end, and precedes each other read.</summary>
    ValueTask<int> ReadAsync(Memory<byte> buffer);
}
