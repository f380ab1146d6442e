namespace Konsul.Mesh.Transport.Connections;

/// <summary>What an <see cref="IRequestInterceptor"/> says to the bytes that it is shown.</summary>
public enum InterceptResult
{
    /// <summary>They are the HTTP engine's.</summary>
    Declined,

    /// <summary><see cref="StreamConnection.CompleteIntercepted"/> or <see cref="StreamConnection.DeclineIntercepted"/> follows, once, perhaps before the taker returns.</summary>
    Accepted,

    /// <summary>It is shown them again with those that come next, unless <see cref="StreamConnection.TryStopGathering"/> is first.</summary>
    Incomplete,
}
