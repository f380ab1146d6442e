using System.Net.Security;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Clusters.Dialing;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.Proxy.Core.Identity;

namespace Konsul.Mesh.Proxy.Core.Clusters;

/// <summary>Runs one health check over the same path as requests. A failure throws or returns as unhealthy.</summary>
internal static class HealthProbe
{
    public static async Task<ProbeResult> ProbeAsync(
        EndpointState endpoint, Cluster cluster, ActiveHealthCheck check, PeerCredentials credentials, CancellationToken cancellation)
    {
        if (check.Kind == HealthCheckKind.Tcp)
        {
            await using var stream = await endpoint.DialAsync(credentials, FallbackOf(cluster), cancellation, TlsRules.HealthCheck);
            await ConnectReply.ReceiveAsync(stream, endpoint.TransportTime, cancellation);
            return ProbeResult.Healthy;
        }

        var probe = new ProbeRequest(check.Kind == HealthCheckKind.Grpc, check.Target, cluster.Service);
        return await SendAsync(endpoint, cluster, probe, credentials, cancellation);
    }

    public static async Task<ProbeResult> SendAsync(
        EndpointState endpoint, Cluster cluster, ProbeRequest probe, PeerCredentials credentials, CancellationToken cancellation)
    {
        var isOutside = endpoint.Target.Outside is not null;
        var isHttp2 = probe.IsGrpc || !isOutside || cluster.Protocol is ServiceProtocol.Http2 or ServiceProtocol.Grpc;
        using var request = probe.CreateMessage(isHttp2);
        if (!isOutside)
        {
            request.Headers.TryAddWithoutValidation(HeaderRules.Probe, probe.Mark);
        }

        var link = endpoint.AcquireLink(credentials);
        try
        {
            using var response = await (isHttp2 ? link.Streams : link.Http1).SendAsync(request, cancellation);
            return await probe.JudgeAsync(response, cancellation);
        }
        finally
        {
            link.Release();
        }
    }

    /// <summary>Whether the exception says that the instance did not respond properly.</summary>
    public static bool IsFailure(Exception e) =>
        e is IOException or HttpRequestException or OperationCanceledException or ObjectDisposedException;

    /// <summary>A peer without the health check protocol is tested by a handshake for this one.</summary>
    public static SslApplicationProtocol FallbackOf(Cluster cluster) =>
        cluster is { Protocol: not ServiceProtocol.Tcp, Outside: null, BackendTls: null }
            ? SslApplicationProtocol.Http2
            : TlsRules.KonsulTcp;
}
