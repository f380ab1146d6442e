using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;

namespace Konsul.Mesh.Proxy.Core.Forwarding.FastPath;

/// <summary>The upstream side of a fast path request. Failures surface as <see cref="IOException"/> or a cancellation.</summary>
internal interface IUpstreamExchange : IStartedExchange
{
    /// <summary>About how many bytes of the response body the next read may return.</summary>
    long SizeHint { get; }

    /// <summary>Whether the response body has been read to its end. Not while a read is pending.</summary>
    bool HasEnded { get; }

    /// <summary>Field lines, valid once <see cref="HasEnded"/>.</summary>
    ReadOnlySpan<byte> Trailers { get; }

    ValueTask WriteAsync(MessageBuffer message, bool isEnd);

    /// <summary>The last write has completed, or a write has failed.</summary>
    void EndRequest(bool isComplete);

    /// <summary>Waits for more of the response without consuming any. The result goes to <see cref="Received"/>.</summary>
    ValueTask<int> ReceiveAsync();

    /// <returns>The start of the response, with its head in text form.</returns>
    ReadOnlySpan<byte> Received(int count);

    /// <summary>Reads a response head that is not plain with the general path's parser, after any 1xx responses.</summary>
    ValueTask<ParsedHead> ParseHeadAsync(bool isHeadRequest);

    /// <summary>Whether a read of the body would return or fail at once.</summary>
    bool HasBodyBegun(in PlainResponse response);

    /// <summary>Lets the request body outlast the response. Call it before <see cref="BeginBody"/>.</summary>
    void KeepUploading();

    /// <summary>Consumes the head. From here on, the general path cannot resume the exchange.</summary>
    void BeginBody(in PlainResponse response);

    /// <summary>Reads the response body. An empty buffer waits for data or the end.</summary>
    ValueTask<int> ReadAsync(Memory<byte> buffer);

    /// <summary>Fails whatever is pending. From any thread, and harmless once the exchange has ended.</summary>
    void Abort();
}
