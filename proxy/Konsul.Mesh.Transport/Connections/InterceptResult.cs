namespace Konsul.Mesh.Transport.Connections;

/// <summary>What an <see cref="IRequestInterceptor"/> decided about the bytes it was offered.</summary>
public enum InterceptResult
{
    /// <summary>They are Kestrel's.</summary>
    Declined,

    /// <summary>
    /// <see cref="StreamConnection.CompleteIntercepted"/> or <see cref="StreamConnection.DeclineIntercepted"/> follows, once, perhaps
    /// before the interceptor returns.
    /// </summary>
    Accepted,

    /// <summary>It is shown them again with those that come next, unless <see cref="StreamConnection.TryStopGathering"/> is first.</summary>
    Incomplete,
}
