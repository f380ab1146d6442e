namespace Konsul.Mesh.Net;

/// <summary>The HTTP handler behind every gRPC channel.</summary>
public static class GrpcHttpHandler
{
    /// <summary>
    /// Sends a keepalive ping after 15 s of silence and closes the connection 5 s later. The connect callback also turns off the
    /// channel's own resolver and reconnect backoff, which callers replace with their own failover.
    /// </summary>
    public static SocketsHttpHandler Create() => new()
    {
        ConnectCallback = HappyEyeballs.ConnectShuffledAsync,
        ConnectTimeout = TimeSpan.FromSeconds(20),
        KeepAlivePingDelay = TimeSpan.FromSeconds(15),
        KeepAlivePingTimeout = TimeSpan.FromSeconds(5),
        KeepAlivePingPolicy = HttpKeepAlivePingPolicy.Always,
        EnableMultipleHttp2Connections = true,
        PooledConnectionIdleTimeout = Timeout.InfiniteTimeSpan,
        ActivityHeadersPropagator = null,
        AllowAutoRedirect = false,
        UseCookies = false,
        UseProxy = false,
    };
}
