using Konsul.Mesh.Model.Authorization;
using Konsul.Mesh.Proxy.Core.Authorization;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.Proxy.Core.Networking;
using Konsul.Mesh.Proxy.Core.Outbound;
using Konsul.Mesh.Proxy.Core.RateLimiting;
using Konsul.Mesh.Proxy.Core.Requests;
using Konsul.Mesh.Proxy.Core.Resilience;
using Konsul.Mesh.Telemetry.Families;
using Microsoft.AspNetCore.Http;
using Yarp.ReverseProxy.Forwarder;

namespace Konsul.Mesh.Proxy.Core.Inbound;

/// <summary>
/// Authorizes and rate limits requests from peers and forwards them to the local app or, on a terminating gateway, to the external service.
/// </summary>
internal sealed class InboundForwarder(
    IHttpForwarder forwarder, ForwarderConfigs config, AppPool app, OutboundForwarder outside, RateLimiter rateLimiter,
    ProxyEngineOptions options, AuthorizationMetrics metrics, TimeProvider time)
{
    private const int MaxAttempts = 3;

    /// <summary>The handshake identified the peer, so without L7 permissions authorization is one volatile read.</summary>
    public async Task ForwardAsync(RequestContext context)
    {
        var connection = context.Connection;
        var decision = connection.Decision!;
        if (!decision.Allowed && !IsAllowed(context, decision))
        {
            await context.ReplyAsync(Denied(context, decision));
            return;
        }

        if (context.FastPath is not { IsAdmitted: true } && await rateLimiter.TakeAsync(context) is { } denial)
        {
            await context.ReplyAsync(LocalReply.RateLimited(denial));
            return;
        }

        if (connection.ExternalService is { } service)
        {
            await outside.ForwardAsync(context, service);
            return;
        }

        if (connection.App is not { } inbound)
        {
            await context.ReplyAsync(new(
                StatusCodes.Status404NotFound, ResponseFlag.NR, "the service was removed from this proxy"));
            return;
        }

        var upgrade = Upgrade.IsRequested(context);
        var h2 = context.Resumed?.Exchange?.IsHttp2 ?? (!upgrade
            && await app.UsesHttp2Async(inbound, context.IsGrpc, Http2Hint.IsIn(context.RequestHeaders), context.Http.RequestAborted));
        context.ClientCertificateHeader = options.CertificateHops == 0 ? connection.ClientCertificateHeader
            : ForwardedClientCert.Append(
                context.RequestHeaders[HeaderRules.ForwardedClientCertificate].ToString(), connection.ClientCertificateHeader!);
        using var limits = context.FastPath?.Timeouts
            ?? (upgrade ? null : RequestTimeouts.Of(inbound.RequestTimeout, TimeSpan.Zero, time.OnCurrentLoop()));
        var limit = (context.FastPath?.Timeouts is null ? limits?.Begin() : limits!.Attempt) ?? CancellationToken.None;
        context.Lane = Lane.Pipeline;
        var invoker = h2 ? app.Http2(inbound) : app.Http11(inbound);
        var settings = config.For(context.RequestHeaders, isHttp1: !h2, options);
        for (var attempt = 1; ; attempt++)
        {
            var next = FailedAttemptHandler.InvokerFor(context.Resumed) ?? invoker;
            var error = await forwarder.SendAsync(context.Http, RequestTarget.AppPrefix, next, settings, context, limit);
            error = AttemptFailure.Attribute(context, error);
            if (context.Tunnel is { } tunnel)
            {
                await Upgrade.RelayAsync(context, tunnel, options.StreamIdleTimeout, time);
            }

            if (error == ForwarderError.None)
            {
                return;
            }

            // Retry only a request that raced with the app closing an idle connection. Other retries are left to the caller's sidecar,
            // which can try other instances.
            if (attempt == MaxAttempts || !context.Body.CanRewind
                || AttemptFailure.OutcomeOf(context, error, limits) != AttemptOutcome.Unprocessed)
            {
                await UpstreamErrorReply.WriteAsync(context, error, "the app", limits?.IsRequestTimedOut == true);
                return;
            }

            context.Reset();
        }
    }

    public static LocalReply Denied(IRequestView request, IntentionDecision decision)
    {
        var (source, destination) = (request.Connection.Peer!.QualifiedService, request.Connection.Service);
        var cause = decision is { IntentionId: "", Permissions: null } ? ": no intention matches, and the default is deny" : "";
        return LocalReply.Denied(request, $"access denied: {source} may not call {destination}{cause}");
    }

    /// <summary>Authorizes one request on a connection that is not allowed as a whole.</summary>
    private bool IsAllowed(RequestContext context, IntentionDecision decision)
    {
        // Re-evaluate a request that the fast path admitted, since the intention may have changed, but do not count it twice.
        var isAllowed = decision.Permissions is { } permissions && context.Authorize(permissions);
        if (context.FastPath is not { IsAdmitted: true })
        {
            RequestAuthorizer.Count(metrics, context.Connection, decision, isAllowed);
        }

        return isAllowed;
    }
}
