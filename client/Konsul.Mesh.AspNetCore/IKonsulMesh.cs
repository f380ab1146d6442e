namespace Konsul.Mesh.AspNetCore;

/// <summary>This app's membership of the mesh. Get it from dependency injection.</summary>
public interface IKonsulMesh
{
    /// <summary>Completes when the app first has a certificate and a configuration, from a server or from its cache.</summary>
    /// <param name="cancellationToken">Ends the wait.</param>
    Task WaitUntilJoinedAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Creates a handler that reaches the mesh, for an <see cref="HttpClient"/>, a gRPC channel or a WebSocket that does not come from
    /// <c>IHttpClientFactory</c>. Calls to other hosts go to <paramref name="handler"/>, and only they run its
    /// <see cref="SocketsHttpHandler.ConnectCallback"/>.
    /// </summary>
    /// <param name="handler">A handler with your settings, which the result owns. Null for the default settings.</param>
    HttpMessageHandler CreateHandler(SocketsHttpHandler? handler = null);
}
