using Konsul.Mesh.Model.Authorization;
using Konsul.Mesh.Proxy.Core.Authorization;
using Konsul.Mesh.Proxy.Core.ExternalAuthorization;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.Proxy.Core.Jwt;
using Konsul.Mesh.Proxy.Core.Networking;
using Konsul.Mesh.Proxy.Core.Outbound;
using Konsul.Mesh.Proxy.Core.RateLimiting;
using Konsul.Mesh.Proxy.Core.Requests;
using Konsul.Mesh.Proxy.Core.Resilience;
using Konsul.Mesh.Proxy.Core.Resilience.AdaptiveConcurrency;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Transport.Loops;
using Microsoft.AspNetCore.Http;
using Yarp.ReverseProxy.Forwarder;

namespace Konsul.Mesh.Proxy.Core.Inbound;

/// <summary>
/// Requests from peers: authorize and rate limit, then wait for a turn at the local app, or send to a terminating gateway's external
/// service.
/// </summary>
internal sealed class InboundPipeline(
    ForwardingServices services, RateLimiter rateLimiter, AppPool apps, OutboundPipeline outbound, AuthorizationMetrics metrics,
    ExternalAuthorizer authorizer)
    : RequestPipeline(services)
{
    private const int MaxAttempts = 3;

    private readonly ProbeResponder _probes = new(rateLimiter, apps, authorizer, services.Concurrency, services.Time);
    private readonly ConcurrencyStage _concurrency = new(services.Concurrency);

    public override RequestDestination Resolve(ProxyRequest request) => new(request.Connection.ExternalService);

    public override FallbackReason? NeedsGeneralPath(ProxyRequest request)
    {
        if (ExternalAuthorizer.NeedsGeneralPath(request.Connection.Decision?.Checks, request))
        {
            return FallbackReason.Route;
        }

        var isForExternalService = request.Destination.Cluster is not null;
        return isForExternalService ? outbound.NeedsGeneralPath(request) : null;
    }

    public override async PooledTask<LocalReply?> RunAsync(ProxyRequest request)
    {
        var decision = request.Connection.Decision!;
        if (Authorize(request, decision) is { } denied)
        {
            return denied;
        }

        if (_probes.Find(request) is { } probe)
        {
            return await _probes.RespondAsync(request, probe);
        }

        if (await rateLimiter.TakeAsync(request) is { } limited)
        {
            return LocalReply.RateLimited(limited);
        }

        if (decision.Checks is not null && await authorizer.AuthorizeAsync(request, decision.Checks) is { } refused)
        {
            return refused;
        }

        if (UpgradeShares.AppliesTo(request) && !await UpgradeShares.TryChargeAsync(request))
        {
            return LocalReply.ShortOfMemory;
        }

        if (request.Destination.Cluster is not null)
        {
            return await outbound.RunAsync(request);
        }

        if (request.Connection.App is not { } port)
        {
            return new LocalReply(StatusCodes.Status404NotFound, ResponseFlag.NR, "the service was removed from this proxy");
        }

        IdentifyPeer(request);
        var isHttp2 = !request.IsUpgrade && await apps.UsesHttp2Async(port, request.IsGrpc, request.IsFromHttp2, request.Aborted);
        var timeout = request.IsUpgrade ? default : port.RequestTimeout;
        using var timeouts = RequestTimeouts.Of(timeout, default, Services.Time.OnCurrentLoop());
        timeouts?.Begin();
        if (!_concurrency.TryEnter(request) && await _concurrency.WaitAsync(request, timeout) is { } shed)
        {
            return shed;
        }

        try
        {
            var app = isHttp2 ? apps.Http2(port) : apps.Http11(port);
            for (var attempt = 1; ; attempt++)
            {
                // Retry only a request that raced with the app closing an idle connection. Other retries are left to the caller's
                // sidecar, which can try other instances.
                var result = await request.SendAsync(app, timeouts);
                if (result.Error == ForwarderError.None || attempt == MaxAttempts || !request.CanReplay
                    || result.Classify(timeouts) != AttemptOutcome.Unprocessed)
                {
                    return result.Finish(request, "the app", timeouts);
                }
            }
        }
        finally
        {
            request.LeaveApp(CallResult.Unanswered, isAbandoned: request.Flag is ResponseFlag.DC or ResponseFlag.UT);
        }
    }

    /// <summary>The handshake identified the peer, so without L7 permissions this is one volatile read.</summary>
    private LocalReply? Authorize(ProxyRequest request, IntentionDecision decision)
    {
        var connection = request.Connection;
        if (decision.Allowed)
        {
            return null;
        }

        var isAllowed = decision.Permissions is { } permissions && request.Authorize(permissions);
        RequestAuthorizer.Count(metrics, connection, decision, isAllowed);
        var cause = decision is { IntentionId: "", Permissions: null } ? ": no intention matches, and the default is deny" : "";
        return isAllowed
            ? null
            : LocalReply.Denied(request, $"access denied: {connection.Peer!.QualifiedService} may not call {connection.Service}{cause}");
    }

    private void IdentifyPeer(ProxyRequest request)
    {
        var trusted = Services.Options.CertificateHops == 0 ? "" : request.Header(HeaderRules.ForwardedClientCertificate).ToString();
        request.ClientCertificateHeader = ForwardedClientCert.Append(trusted, request.Connection.ClientCertificateHeader!);
    }
}
