using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Authorization;
using Konsul.Mesh.Proxy.Core.Clusters.Dialing;
using Konsul.Mesh.Proxy.Core.Forwarding.FastPath;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.Proxy.Core.Jwt;
using Konsul.Mesh.Proxy.Core.Networking;
using Konsul.Mesh.Proxy.Core.RateLimiting;
using Konsul.Mesh.Proxy.Core.Requests;
using Konsul.Mesh.Proxy.Core.Resilience;
using Konsul.Mesh.Proxy.Core.Tracing;
using Konsul.Mesh.Telemetry.Families;

namespace Konsul.Mesh.Proxy.Core.Inbound;

/// <summary>The fast path for requests from one peer: authorizes them, applies rate limits and sends them to the app.</summary>
internal sealed class InboundFastPath(
    ConnectionState peer, AppPool app, TokenProviders tokens, RateLimiter rateLimiter, AuthorizationMetrics metrics, Tracer? tracer,
    TimeProvider time) : FastPathUpstream(tokens, tracer)
{
    public override async ValueTask BeginAsync(FastPathRequestView request, FastPathProgress progress, CancellationToken aborted)
    {
        progress.Reason = FallbackReason.Endpoint;
        if (peer is not { ExternalService: null, App: { } inbound } || (progress.Rejection = Authorize(request)) is not null)
        {
            return;
        }

        progress.IsAdmitted = true;
        if (await rateLimiter.TakeAsync(request) is { } denial)
        {
            progress.Rejection = LocalReply.RateLimited(denial);
            return;
        }

        var head = request.Plain.Head;
        var isHttp2 = await app.UsesHttp2Async(inbound, head.IsGrpc, head.IsFromHttp2, aborted);
        if (isHttp2 && head.Navigates)
        {
            // An HTTP/2 stream would skip early hints before the general path could take over.
            progress.Reason = FallbackReason.RequestHeaders;
            return;
        }

        // The parser has left any request with this header to the general path.
        request.Message.RemoveLookalikes(HeaderRules.ForwardedClientCertificate);
        request.Message.Append(HeaderRules.ForwardedClientCertificate, peer.ClientCertificateHeader!);
        RequestTokens.Apply(Tokens, request.Tokens, request.Message);
        request.EndHead();
        progress.Timeouts = RequestTimeouts.Of(inbound.RequestTimeout, TimeSpan.Zero, time.OnCurrentLoop());
        var limit = progress.Timeouts?.Begin() ?? default;
        progress.Exchange = isHttp2
            ? await BeginHttp2Async(request, inbound, limit, aborted)
            : await BeginHttp1Async(request, inbound, limit, aborted);
    }

    private async ValueTask<IStartedExchange?> BeginHttp1Async(
        FastPathRequestView request, InboundListener inbound, CancellationToken limit, CancellationToken aborted)
    {
        var (pool, onlyOnce) = (app.Http1Pool(inbound), request.Plain.IsOnlyOnce);
        var exchange = pool.TryBegin(onlyOnce, aborted) ?? await pool.DialAsync(aborted, aborted);
        return exchange is null ? null : new Http1UpstreamExchange(exchange, onlyOnce, limit);
    }

    private async ValueTask<IStartedExchange?> BeginHttp2Async(
        FastPathRequestView request, InboundListener inbound, CancellationToken limit, CancellationToken aborted)
    {
        var (pool, head, endStream) = (app.Http2Pool(inbound), request.Message.Written, !request.Plain.HasBody);
        if (pool.TryBegin(head.Span, endStream) is not { } stream)
        {
            using var either = CancellationTokenSource.CreateLinkedTokenSource(aborted, limit);
            stream = await pool.BeginAsync(head, endStream, either.Token);
        }

        return new Http2UpstreamExchange(stream, endStream, limit, aborted);
    }

    private LocalReply? Authorize(FastPathRequestView request)
    {
        var decision = peer.Decision!;
        if (decision.Allowed)
        {
            return null;
        }

        var isAllowed = decision.Permissions is { } permissions && request.Authorize(permissions);
        RequestAuthorizer.Count(metrics, peer, decision, isAllowed);
        return isAllowed ? null : InboundForwarder.Denied(request, decision);
    }
}
