using Konsul.Mesh.Http.Http1;
using Konsul.Mesh.Http.Http2;
using Konsul.Mesh.Proxy.Core.Clusters;
using Konsul.Mesh.Transport.Loops;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Yarp;

/// <summary>
/// Sends an upgrade to a peer on a kmux stream, and opens a link if there is none with room. Only a peer without kmux gets a TLS connection
/// for each tunnel, which takes several times the memory of a stream in both proxies.
/// </summary>
internal sealed class UpgradeHandler(PeerLink link) : HttpMessageHandler
{
    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        var loop = EventLoop.Current;
        var dialsBefore = link.Dials;
        var pool = await link.SelectPoolAsync(isGrpc: false, isFromHttp2: false, cancellationToken);

        // Each loop has its own connections.
        await new LoopSwitch(loop);
        if (pool is Http1ConnectionPool)
        {
            using var streams = new HttpMessageInvoker(pool, disposeHandler: false);
            return await streams.SendAsync(request, cancellationToken);
        }

        if (link.Dials != dialsBefore)
        {
            _ = KeepForRequestsAsync((Http2ConnectionPool)pool);
        }

        return await link.Http1.SendAsync(request, cancellationToken);
    }

    /// <summary>
    /// The peer has answered the offer of kmux with HTTP/2. Until the pool has that connection, nothing would notice if the peer closed it.
    /// </summary>
    private static async Task KeepForRequestsAsync(Http2ConnectionPool pool) =>
        await pool.EnsureConnectedAsync(CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
}
