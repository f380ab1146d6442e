namespace Konsul.Mesh.Proxy.Core.Forwarding.Yarp;

/// <summary>An upstream request that the fast path has sent, in whole or in part.</summary>
internal interface IStartedExchange
{
    bool IsHttp2 { get; }

    /// <summary>Makes the connection pool continue this exchange when it is given <paramref name="request"/>.</summary>
    void Resume(HttpRequestMessage request, FastPathProgress progress);

    /// <summary>Frees the connection or stream, aborting whatever has not ended. May be called more than once.</summary>
    void Release();
}
