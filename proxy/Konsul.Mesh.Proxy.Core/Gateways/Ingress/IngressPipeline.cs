using System.Net;
using Konsul.Mesh.Proxy.Core.ExternalAuthorization;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.Gateways.Caching;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.Proxy.Core.Jwt;
using Konsul.Mesh.Proxy.Core.Listeners.Ingress;
using Konsul.Mesh.Proxy.Core.Outbound;
using Konsul.Mesh.Proxy.Core.RateLimiting;
using Konsul.Mesh.Proxy.Core.Requests;
using Konsul.Mesh.Proxy.Core.Routing;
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
    private static readonly LocalReply Misdirected =
        new(StatusCodes.Status421MisdirectedRequest, ResponseFlag.NR, "the request host does not match the TLS server name (SNI)");

    private static readonly LocalReply Unverified =
        new(StatusCodes.Status421MisdirectedRequest, ResponseFlag.NR, "this host needs a new connection with a client certificate")
        {
            ClosesConnection = true,
        };

    private static readonly LocalReply AmbiguousPath =
        new(StatusCodes.Status400BadRequest, ResponseFlag.DPE, "the path could be read as that of a restricted route");

    private readonly EdgeStage _edge = new(services.Options);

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
            || ExternalAuthorizer.NeedsGeneralPath(authorizer.IngressChecks, request)
            || ResponseCache.NeedsGeneralPath(cache, request, service)
            || service is { RequestHeaders.IsVerbatim: false } or { ResponseHeaders.IsVerbatim: false }
            || ((_edge.HasDefaults || service.Edge is not null) && _edge.NeedsGeneralPath(service.Edge, request))
            || (request.Destination.Routes is { } routes && !IsFast(routes, request));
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
            return new(Reject(request, Misdirected));
        }

        var clients = port.GatewayVerifiesClients ? port.ClientsOf(service) : null;
        var verified = clients?.HasVerified(request.Connection.VerifiedClient) == true ? request.Connection.VerifiedClient : null;
        if (clients is { AllowsUnverified: false } && verified is null)
        {
            return new(Reject(request, Unverified));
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
            return new(Refuse(request, service, LocalReply.Denied(request, "access denied")));
        }

        var client = (connection.Remote as IPEndPoint)?.Address ?? IPAddress.None;
        ForwardedHeaders.Apply(request.EditHeaders(), client, port.Tls is not null, Services.Options.TrustedHops);
        if (Services.Options.ForwardsHost)
        {
            ForwardedHeaders.AddHost(request.EditHeaders());
        }

        if (port.GatewayVerifiesClients)
        {
            // Here not even a trusted proxy may name a certificate.
            HeaderRules.Set(request.EditHeaders(), ForwardedHeaders.ClientCert, verified?.Header);
            HeaderRules.Set(request.EditHeaders(), ForwardedHeaders.ClientCertChain, null);
        }

        var rule = RuleWithEdge(request);
        if (rule is not null && request.Destination.Routes!.EvadesRestriction(request, rule))
        {
            return new(Refuse(request, service, AmbiguousPath));
        }

        var edge = rule?.Edge ?? service.Edge;
        if ((edge is not null || _edge.HasDefaults) && _edge.Apply(edge, request) is { } refused)
        {
            return new(Refuse(request, service, refused));
        }

        var limit = rateLimiter.TakeAsync(request);
        var isPassed = limit is { IsCompletedSuccessfully: true, Result: null };
        return isPassed && sessions is null && cache is null && authorizer.IngressChecks is null && edge?.Checks is null
            ? SendAsync(request, service, filter: null, rule)
            : WaitAsync(request, service, rule, limit);
    }

    /// <summary>The stages that may wait. Other requests skip the method, which stays suspended until the response has ended.</summary>
    private async PooledTask<LocalReply?> WaitAsync(
        ProxyRequest request, IngressService service, RuleModel? rule, ValueTask<RateLimitDenial?> limit)
    {
        if (await limit is { } limited)
        {
            return Refuse(request, service, LocalReply.RateLimited(limited));
        }

        // A checked response may depend on who asked, so it is not cached.
        var gatewayChecks = authorizer.IngressChecksFor(request);
        var isChecked = gatewayChecks is not null || (rule?.Edge ?? service.Edge)?.Checks is not null;
        var isPersonal = isChecked || request.Connection.VerifiedClient is not null;
        var filter = isPersonal ? null : cache?.FilterFor(request, service);
        cache?.InvalidateAfter(request);
        if (sessions is not null)
        {
            await sessions.EnterAsync(request, isTls: request.ClientScheme == "https");
        }

        if (gatewayChecks is not null && await authorizer.AuthorizeAsync(request, gatewayChecks) is { } refusedByGateway)
        {
            return Refuse(request, service, refusedByGateway);
        }

        // The session and the gateway's checks have edited headers, which may lead to another rule and its policy.
        var current = RuleWithEdge(request);
        if (current is not null && request.Destination.Routes!.EvadesRestriction(request, current))
        {
            return Refuse(request, service, AmbiguousPath);
        }

        if (current is not null && current != rule)
        {
            rule = current;
            filter = null;
            if (_edge.Apply(rule.Edge, request) is { } refusedByRule)
            {
                return Refuse(request, service, refusedByRule);
            }
        }

        var ownChecks = (rule?.Edge ?? service.Edge)?.Checks;
        if (ownChecks is not null && await authorizer.AuthorizeAsync(request, ownChecks) is { } refused)
        {
            return Refuse(request, service, refused);
        }

        return gatewayChecks is null && ownChecks is null
            ? await SendAsync(request, service, filter, rule)
            : await ForwardAsync(request, service, filter: null, rule);
    }

    private PooledTask<LocalReply?> SendAsync(ProxyRequest request, IngressService service, SendFilter? filter, RuleModel? rule)
    {
        RequestTokens.Apply(Services.Tokens, request.Tokens, request.EditHeaders());
        return ForwardAsync(request, service, filter, rule);
    }

    private PooledTask<LocalReply?> ForwardAsync(ProxyRequest request, IngressService service, SendFilter? filter, RuleModel? rule)
    {
        service.RequestHeaders?.Apply(request.EditHeaders(), request);
        AddResponseHeaders(request);
        return outbound.RunAsync(request, filter, rule);
    }

    /// <summary>A rule that needs the general path only for its edge policy may not need it for this request.</summary>
    private bool IsFast(RouteTableModel routes, ProxyRequest request) => routes.IsFast(request, areHeadersFinal: false)
        || (routes.HasEdge && routes.Find(request, areHeadersFinal: false) is { HasFastPlans: true, Matcher.UsesHeaders: false } rule
            && !_edge.NeedsGeneralPath(rule.Edge, request));

    /// <summary>
    /// Where rules have edge policies, the request is matched here and keeps that rule. Otherwise the headers that its authorizer sets
    /// could lead it past another rule's policy.
    /// </summary>
    private static RuleModel? RuleWithEdge(ProxyRequest request) =>
        request.Destination.Routes is { HasEdge: true } routes ? routes.Match(request) : null;

    /// <summary>A Gateway's rejection counts toward the backend that the request was for.</summary>
    private static LocalReply Refuse(ProxyRequest request, IngressService service, LocalReply reply)
    {
        request.Cluster = service.Routes?.Match(request).Targets.FirstOrDefault() ?? service.Cluster;
        return Reject(request, reply);
    }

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
