namespace Konsul.Mesh.Proxy.Core.Forwarding.FastPath;

/// <summary>The downstream side of a fast path request: an HTTP/1.1 connection or an HTTP/2 stream.</summary>
internal interface IFastPathClient
{
    bool IsHttp2 { get; }

    /// <summary>Canceled when the client has gone.</summary>
    CancellationToken Aborted { get; }

    /// <inheritdoc cref="Transport.Connections.StreamConnection.IsStreamReset"/>
    bool IsStreamReset => false;

    /// <summary>Begins to consume the request body. Called at most once per request.</summary>
    IRequestBodyReader BeginBody();

    /// <summary>Adds the connection's own headers to the response.</summary>
    /// <param name="closes">Whether the connection takes no further requests.</param>
    void EditResponseHead(MessageBuffer head, bool closes);

    /// <exception cref="IOException">The client has gone.</exception>
    ValueTask WriteAsync(MessageBuffer message, bool isEnd);

    /// <summary>Lets the client close its side after the last byte of an upload whose response it already has.</summary>
    void AllowHalfClose();

    /// <summary>Aborts the response. Thread-safe.</summary>
    void Abort();

    /// <summary>Ends the request after its response, or after <see cref="Abort"/>.</summary>
    /// <param name="upload">Completes when the body is no longer being read. Null if its rest is not worth waiting for.</param>
    void Complete(bool isAborted, Task? upload, long now);
}
