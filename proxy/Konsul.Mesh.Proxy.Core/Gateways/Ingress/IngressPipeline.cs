using System.Net;
using Konsul.Mesh.Proxy.Core.Clusters;
using Konsul.Mesh.Proxy.Core.ExternalAuthorization;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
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
    ForwardingServices services, RateLimiter rateLimiter, GatewaySessions? sessions, ResponseCache? cache, OutboundPipeline outbound,
    ExternalAuthorizer authorizer)
    : RequestPipeline(services)
{
    public override RequestDestination Resolve(ProxyRequest request)
    {
        var service = request.Connection.Listener.Model.Ingress?.Find(request.Header("Host"));
        return new(service?.Cluster, service);
    }

    public override FallbackReason? NeedsGeneralPath(ProxyRequest request)
    {
        if (request.Destination.Ingress is not { } service)
        {
            return null;
        }

        var isNeeded = GatewaySessions.NeedsGeneralPath(sessions)
            || ExternalAuthorizer.NeedsGeneralPath(authorizer.IngressChecks)
            || ResponseCache.NeedsGeneralPath(cache, request, service)
            || service is { RequestHeaders.IsVerbatim: false } or { ResponseHeaders.IsVerbatim: false }
            || request.Destination.Routes?.IsFast(request, areHeadersFinal: false) is false;
        return isNeeded ? FallbackReason.Route : null;
    }

    public override PooledTask<LocalReply?> RunAsync(ProxyRequest request)
    {
        var connection = request.Connection;
        if (request.Destination.Ingress is not { } service || connection.Listener.Model.Ingress is not { } port)
        {
            return new(LocalReply.NoRoute);
        }

        if (IsMisdirected(request, service, port))
        {
            return new(Reject(request, new LocalReply(
                StatusCodes.Status421MisdirectedRequest, ResponseFlag.NR, "the request host does not match the TLS server name (SNI)")));
        }

        // A preflight request has no credentials, and a script can read a rejection only with the CORS headers.
        if (request.Destination.Routes is { HasCors: true } routes
            && OutboundPipeline.ApplyCors(request, routes.Match(request)) is { } preflight)
        {
            AddResponseHeaders(request);
            return new(preflight);
        }

        if (service.Permissions is { } permissions && !request.Authorize(permissions))
        {
            request.Cluster = ReportedCluster(request, service);
            return new(Reject(request, LocalReply.Denied(request, "access denied")));
        }

        var client = (connection.Remote as IPEndPoint)?.Address ?? IPAddress.None;
        ForwardedHeaders.Apply(request.EditHeaders(), client, port.Tls is not null, Services.Options.TrustedHops);
        var limit = rateLimiter.TakeAsync(request);
        var isPassed = limit is { IsCompletedSuccessfully: true, Result: null };
        return isPassed && sessions is null && cache is null && authorizer.IngressChecks is null
            ? SendAsync(request, service, null)
            : WaitAsync(request, service, limit);
    }

    /// <summary>The stages that may wait. Other requests skip the method, which stays suspended until the response has ended.</summary>
    private async PooledTask<LocalReply?> WaitAsync(ProxyRequest request, IngressService service, ValueTask<RateLimitDenial?> limit)
    {
        if (await limit is { } limited)
        {
            request.Cluster = ReportedCluster(request, service);
            return Reject(request, LocalReply.RateLimited(limited));
        }

        // A checked response may depend on who asked, so it is not cached.
        var checks = authorizer.IngressChecksFor(request);
        var filter = checks is null ? cache?.FilterFor(request, service) : null;
        cache?.InvalidateAfter(request);
        if (sessions is not null)
        {
            await sessions.EnterAsync(request, isTls: request.ClientScheme == "https");
        }

        if (checks is null)
        {
            return await SendAsync(request, service, filter);
        }

        if (await authorizer.AuthorizeAsync(request, checks) is { } refused)
        {
            request.Cluster = ReportedCluster(request, service);
            return Reject(request, refused);
        }

        return await ForwardAsync(request, service, null);
    }

    private PooledTask<LocalReply?> SendAsync(ProxyRequest request, IngressService service, SendFilter? filter)
    {
        RequestTokens.Apply(Services.Tokens, request.Tokens, request.EditHeaders());
        return ForwardAsync(request, service, filter);
    }

    private PooledTask<LocalReply?> ForwardAsync(ProxyRequest request, IngressService service, SendFilter? filter)
    {
        service.RequestHeaders?.Apply(request.EditHeaders(), request);
        AddResponseHeaders(request);
        return outbound.RunAsync(request, filter);
    }

    /// <summary>A Gateway's rejection counts toward the backend that the request was for.</summary>
    private static ClusterState ReportedCluster(ProxyRequest request, IngressService service) =>
        service.Routes?.Match(request).Targets.FirstOrDefault() ?? service.Cluster;

    /// <summary>Whether the Host header leads somewhere else than the TLS server name (SNI) does.</summary>
    /// <remarks>
    /// The server name chose the certificate, and a proxy in front may have authorized the connection by it. The Host header chooses the
    /// service. A client must not use one host's connection to reach another, but a browser does reuse a connection for the other names
    /// in its certificate. So the names need not be equal: both are looked up in the port's host table, and must lead to the same service
    /// or to the same listener of a Gateway. A connection without a server name claims no host, and is never misdirected.
    /// </remarks>
    /// <param name="service">What the Host header led to when the request was resolved.</param>
    /// <param name="port">The current configuration, which may be newer than <paramref name="service"/>.</param>
    private static bool IsMisdirected(ProxyRequest request, IngressService service, IngressModel port)
    {
        var serverName = request.Connection.ServerName;
        if (string.IsNullOrEmpty(serverName))
        {
            return false;
        }

        string? host = request.Header("Host");
        if (host == serverName)
        {
            return false;
        }

        var serviceOfServerName = port.Find(host, serverName);
        if (serviceOfServerName is null)
        {
            return true;
        }

        var isSameService = ReferenceEquals(serviceOfServerName, service);
        var isSameListener = serviceOfServerName.Listener is { } listener && listener.Name == service.Listener?.Name;
        if (isSameService || isSameListener)
        {
            return false;
        }

        // A new configuration has new objects for the same services, so compare within the current one.
        var currentServiceOfHost = port.Find(host);
        return !ReferenceEquals(serviceOfServerName, currentServiceOfHost);
    }
}
