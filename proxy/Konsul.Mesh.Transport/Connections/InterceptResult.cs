namespace Konsul.Mesh.Transport.Connections;

/// <summary>An <see cref="IRequestInterceptor"/>'s decision about the bytes it was offered.</summary>
public enum InterceptResult
{
    /// <summary>Kestrel handles the request.</summary>
    Declined,

    /// <summary><see cref="StreamConnection.CompleteIntercepted"/> follows, once, perhaps before the interceptor returns.</summary>
    Accepted,

    /// <summary>
    /// The bytes are offered again when more arrive, unless <see cref="StreamConnection.TryStopGathering"/> is called first.
    /// </summary>
    Incomplete,
}
