using System.Net;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;
using Konsul.Mesh.Proxy.Core.Gateways.Caching;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.Proxy.Core.Jwt;
using Konsul.Mesh.Proxy.Core.Listeners.Ingress;
using Konsul.Mesh.Proxy.Core.Outbound;
using Konsul.Mesh.Proxy.Core.RateLimiting;
using Konsul.Mesh.Proxy.Core.Requests;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Transport.Loops;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Core.Gateways.Ingress;

/// <summary>Requests from outside the mesh: match the host, authorize, rate limit, load the session, edit, then send outbound.</summary>
internal sealed class IngressPipeline(
    ForwardingServices services, RateLimiter rateLimiter, GatewaySessions? sessions, ResponseCache? cache, OutboundPipeline outbound)
    : RequestPipeline(services)
{
    public override RequestDestination Resolve(ProxyRequest request)
    {
        var service = request.Connection.Listener.Model.Ingress?.Find(request.Header("Host"));
        return new(service?.Cluster, service);
    }

    public override FallbackReason? NeedsGeneralPath(ProxyRequest request) =>
        request.Destination.Ingress is { } service
        && (sessions is not null
            || service is { RequestHeaders.IsVerbatim: false } or { ResponseHeaders.IsVerbatim: false }
            || (cache is not null && CacheRules.IsCacheable(request, service))
            || request.Destination.Routes?.IsFast(request, areHeadersFinal: false) is false)
            ? FallbackReason.Route
            : null;

    public override async PooledTask<LocalReply?> RunAsync(ProxyRequest request)
    {
        var connection = request.Connection;
        if (request.Destination.Ingress is not { } service || connection.Listener.Model.Ingress is not { } port)
        {
            return LocalReply.NoRoute;
        }

        if (IsMisdirected(request, port))
        {
            return Reject(request, new LocalReply(
                StatusCodes.Status421MisdirectedRequest, ResponseFlag.NR, "the request host does not match the TLS server name (SNI)"));
        }

        if (service.Permissions is { } permissions && !request.Authorize(permissions))
        {
            request.Cluster = service.Cluster;
            return Reject(request, LocalReply.Denied(request, "access denied"));
        }

        var client = (connection.Remote as IPEndPoint)?.Address ?? IPAddress.None;
        ForwardedHeaders.Apply(request.EditHeaders(), client, port.Tls is not null, Services.Options.TrustedHops);
        if (await rateLimiter.TakeAsync(request) is { } limited)
        {
            request.Cluster = service.Cluster;
            return Reject(request, LocalReply.RateLimited(limited));
        }

        var filter = request is RequestContext context ? cache?.FilterFor(context, service) : null;
        if (sessions is not null)
        {
            await sessions.EnterAsync(((RequestContext)request).Http, port.Tls is not null);
        }

        RequestTokens.Apply(Services.Tokens, request.Tokens, request.EditHeaders());
        service.RequestHeaders?.Apply(request.EditHeaders());
        AddResponseHeaders(request);
        return await outbound.RunAsync(request, filter);
    }

    /// <summary>A client must not reach a different host from the one that a proxy in front authorized by SNI.</summary>
    private static bool IsMisdirected(ProxyRequest request, IngressModel port) =>
        request.Connection.ServerName is { Length: > 0 } sni && port.Find(request.Header("Host"), sni) is var named
        && !ReferenceEquals(named, request.Destination.Ingress)

        // The configuration may have changed since the request was resolved.
        && !(named is not null && ReferenceEquals(named, port.Find(request.Header("Host"))));
}
