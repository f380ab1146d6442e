namespace Konsul.Mesh.Proxy.Core.Forwarding.FastPath;

/// <summary>The upstream side of a fast path request. Failures surface as <see cref="IOException"/> or a cancellation.</summary>
/// <remarks>Disposing frees the connection or stream, and aborts whatever has not ended.</remarks>
internal interface IUpstreamExchange : IResponseBodyReader, IDisposable
{
    bool IsHttp2 { get; }

    /// <summary>Set by the sender once it has parsed the head.</summary>
    ref PlainResponse Response { get; }

    /// <summary>Field lines, valid once the body has ended.</summary>
    ReadOnlySpan<byte> Trailers { get; }

    ValueTask WriteAsync(MessageBuffer message, bool isEnd);

    /// <summary>Writes a request that fits one message. A failure may be left for <see cref="ReceiveAsync"/> to report.</summary>
    ValueTask WriteWholeAsync(MessageBuffer message);

    /// <summary>The last write has completed, or a write has failed.</summary>
    void EndRequest(bool isComplete);

    /// <summary>Waits for more of the response without consuming any. The result goes to <see cref="Received"/>.</summary>
    ValueTask<int> ReceiveAsync();

    /// <returns>The start of the response, with its head in text form.</returns>
    ReadOnlySpan<byte> Received(int count);

    /// <summary>Reads a response head that is not plain with the general path's parser, after any 1xx responses.</summary>
    ValueTask<ParsedHead> ParseHeadAsync(bool isHeadRequest);

    /// <summary>Whether a read of the body would return or fail at once.</summary>
    bool HasBodyBegun { get; }

    /// <summary>Consumes the head.</summary>
    /// <param name="keepsUploading">Whether the request body may outlast the response.</param>
    void BeginBody(bool keepsUploading);

    /// <summary>Fails whatever is pending. From any thread, and harmless once the exchange has ended.</summary>
    void Abort();

    /// <summary>Whether the request met the close of a reused connection, and is safe to send on a new one.</summary>
    bool CanResend(Exception failure, HttpMethod method);

    /// <returns>An <see cref="UnprocessedException"/> if the upstream is known not to have acted on the request.</returns>
    Exception Translate(Exception failure);
}
