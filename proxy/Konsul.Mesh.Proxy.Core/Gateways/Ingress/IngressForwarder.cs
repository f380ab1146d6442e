using System.Net;
using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.Proxy.Core.Jwt;
using Konsul.Mesh.Proxy.Core.Listeners.Ingress;
using Konsul.Mesh.Proxy.Core.Outbound;
using Konsul.Mesh.Proxy.Core.RateLimiting;
using Konsul.Mesh.Telemetry.Families;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Core.Gateways.Ingress;

/// <summary>
/// Handles ingress requests: matches the host, authorizes, sets the X-Forwarded headers, then forwards them like outbound requests.
/// </summary>
internal sealed class IngressForwarder(
    OutboundForwarder peers, RateLimiter rateLimiter, TokenProviders tokens, GatewaySessions? sessions, int trustedHops)
{
    public async Task ForwardAsync(RequestContext context, IngressModel ingress)
    {
        var request = context.Http.Request;
        if (ingress.Hosts.Find(HostName.Of(request.Host.Value)) is not { } service)
        {
            await LocalReply.WriteAsync(context, StatusCodes.Status404NotFound, ResponseFlag.NR, "no route for this host")
                .ConfigureAwait(false);
            return;
        }

        // Else a client that was shown one name could reach what is behind another one, and what stands in front of us might have judged by the first.
        if (context.Connection.ServerName is { Length: > 0 } asked && !ReferenceEquals(ingress.Hosts.Find(HostName.Of(asked)), service))
        {
            await LocalReply.WriteAsync(
                context, StatusCodes.Status421MisdirectedRequest, ResponseFlag.NR,
                "the request host does not match the TLS server name (SNI)").ConfigureAwait(false);
            return;
        }

        if (service.Permissions is { } permissions && !context.Authorize(permissions))
        {
            context.Cluster = service.Cluster;
            await AuthorizationReply.WriteAsync(context, "access denied").ConfigureAwait(false);
            return;
        }

        var client = (context.Connection.Remote as IPEndPoint)?.Address ?? IPAddress.None;
        ForwardedHeaders.Apply(request.Headers, client, ingress.Tls is not null, trustedHops);
        if (await rateLimiter.TakeAsync(context).ConfigureAwait(false) is { } denial)
        {
            await RateLimitReply.WriteAsync(context, denial).ConfigureAwait(false);
            return;
        }

        if (sessions is not null)
        {
            await sessions.EnterAsync(context.Http, ingress.Tls is not null).ConfigureAwait(false);
        }

        if (context.VerifiesTokens)
        {
            RequestTokens.Apply(tokens, context.Tokens, request.Headers);
        }

        service.RequestHeaders?.Apply(request.Headers);
        service.ResponseHeaders?.ApplyAtStart(context.Http.Response);
        await peers.ForwardAsync(context, service.Cluster).ConfigureAwait(false);
    }
}
