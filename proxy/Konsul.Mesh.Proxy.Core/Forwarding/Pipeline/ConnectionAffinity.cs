using Konsul.Mesh.Http.Http1;
using Konsul.Mesh.Proxy.Core.Clusters;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.Proxy.Core.Routing;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Primitives;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;

/// <summary>
/// Ties a downstream connection that has sent NTLM or Negotiate credentials to its endpoints and upstream connections. Each request is
/// still routed, authorized and rate limited.
/// </summary>
internal sealed class ConnectionAffinity(TimeProvider time) : IDisposable
{
    /// <summary>
    /// The Keep-Alive value by which a proxy promises its peer that only one client uses this connection. Keep-Alive is hop-by-hop in every
    /// release, so clients cannot forge it and apps do not see it.
    /// </summary>
    public const string Exclusive = "konsul-pinned";

    private readonly Lock _lock = new();
    private readonly Dictionary<ClusterState, EndpointState> _endpoints = [];

    public ConnectionPin Pin { get; } = new(time);

    /// <summary>Whether the request must use <see cref="Pin"/>. Called once for every request of the connection.</summary>
    public bool Claims(IHttpRequestFeature request, bool isFromPeer)
    {
        var headers = request.Headers;
        if (!(Pin.IsExclusive || IsConnectionBound(headers.Authorization) || IsConnectionBound(headers.ProxyAuthorization))
            || HeaderRules.IsGrpc(headers))
        {
            return false;
        }

        Pin.IsExclusive |= !HttpProtocol.IsHttp2(request.Protocol) && (!isFromPeer || headers.KeepAlive == Exclusive);
        return true;
    }

    /// <returns>Null when the cluster has not been called yet, or its endpoint is gone.</returns>
    public EndpointState? EndpointIn(ClusterState cluster)
    {
        lock (_lock)
        {
            return _endpoints.GetValueOrDefault(cluster) is { IsGone: false } endpoint ? endpoint : null;
        }
    }

    public bool IsPinnedTo(RequestPlan share) => EndpointIn(share.Cluster) is not null;

    public void Remember(ClusterState cluster, EndpointState endpoint)
    {
        lock (_lock)
        {
            _endpoints[cluster] = endpoint;
        }
    }

    public void Dispose() => Pin.Dispose();

    private static bool IsConnectionBound(StringValues credentials)
    {
        foreach (var value in credentials)
        {
            if (ConnectionPin.IsConnectionBound(value))
            {
                return true;
            }
        }

        return false;
    }
}
