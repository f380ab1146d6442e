using System.Net;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.Proxy.Core.Jwt;
using Konsul.Mesh.Proxy.Core.Listeners.Ingress;
using Konsul.Mesh.Proxy.Core.RateLimiting;
using Konsul.Mesh.Proxy.Core.Requests;
using Konsul.Mesh.Telemetry.Families;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Core.Gateways.Ingress;

/// <summary>The policy that an ingress gateway applies before routing, on both data paths.</summary>
internal sealed class IngressPolicy(RateLimiter rateLimiter, TokenProviders tokens, int trustedHops)
{
    /// <summary>Matches the host, authorizes, sets the X-Forwarded headers and applies rate limits.</summary>
    /// <param name="request">From outside the mesh.</param>
    /// <param name="ingress">The port that received it.</param>
    /// <param name="isCounted">Whether the fast path has already counted it against the rate limits.</param>
    /// <returns>The service to forward to, or else the reply.</returns>
    public async ValueTask<(IngressService? Service, LocalReply? Rejection)> AdmitAsync(
        IForwardedRequest request, IngressModel ingress, bool isCounted)
    {
        if (ingress.Hosts.Find(HostName.Of(request.Header("Host"))) is not { } service)
        {
            return (null, LocalReply.NoRoute);
        }

        // Otherwise a client could reach a different host from the one that a proxy in front authorized by SNI.
        if (request.Connection.ServerName is { Length: > 0 } sni && !ReferenceEquals(ingress.Hosts.Find(HostName.Of(sni)), service))
        {
            return (null, new(
                 StatusCodes.Status421MisdirectedRequest, ResponseFlag.NR, "the request host does not match the TLS server name (SNI)"));
        }

        if (service.Permissions is { } permissions && !request.Authorize(permissions))
        {
            return (service, LocalReply.Denied(request, "access denied"));
        }

        var client = (request.Connection.Remote as IPEndPoint)?.Address ?? IPAddress.None;
        ForwardedHeaders.Apply(request.EditHeaders(), client, ingress.Tls is not null, trustedHops);
        return !isCounted && await rateLimiter.TakeAsync(request) is { } denial
            ? (null, LocalReply.RateLimited(denial))
            : (service, null);
    }

    /// <summary>Applies the JWT providers' and the service's request header edits.</summary>
    public void EditHeaders(IForwardedRequest request, IngressService service)
    {
        var headers = request.EditHeaders();
        RequestTokens.Apply(tokens, request.Tokens, headers);
        service.RequestHeaders?.Apply(headers);
    }
}
