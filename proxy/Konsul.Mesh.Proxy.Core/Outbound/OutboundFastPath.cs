using Konsul.Mesh.Http.Http1;
using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Forwarding.FastPath;
using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.Proxy.Core.Jwt;
using Konsul.Mesh.Proxy.Core.Networking;
using Konsul.Mesh.Proxy.Core.Requests;
using Konsul.Mesh.Proxy.Core.Routing;
using Konsul.Mesh.Proxy.Core.Tracing;

namespace Konsul.Mesh.Proxy.Core.Outbound;

/// <summary>
/// The fast path for requests from the local app: routes them, picks an endpoint and sends them over a kmux link. Retries run in
/// <see cref="RetryingForwarder"/>.
/// </summary>
internal sealed class OutboundFastPath(
    RequestRouter router, IdentityState identity, TokenProviders tokens, Tracer? tracer, TimeProvider time)
    : FastPathUpstream(tokens, tracer)
{
    public override ValueTask BeginAsync(FastPathRequestView request, FastPathProgress progress, CancellationToken aborted)
    {
        if (router.Plan(request) is { } plan)
        {
            return BeginAsync(request, plan, progress, aborted);
        }

        progress.Rejection = OutboundForwarder.Unroutable(request);
        return default;
    }

    /// <summary>For a request whose destination is known.</summary>
    public ValueTask BeginAsync(FastPathRequestView request, RoutedCluster cluster, FastPathProgress progress, CancellationToken aborted) =>
        BeginAsync(request, router.Plan(request, cluster), progress, aborted);

    public override bool Accepts(FastPathProgress progress, in PlainResponse response)
    {
        var rules = progress.Plan!.Value.Policy.Rules;
        if (rules.IsRetriableStatus(response.Status) || rules.IsRetriableGrpcStatus(response.Head.GrpcStatus))
        {
            return false;
        }

        var now = time.GetTimestamp();
        progress.Endpoint!.RecordLatency(progress.Link!.Dials == progress.Dials ? now - progress.Started : null, now);
        progress.AwaitsGrpcStatus = progress.Endpoint.ObserveHead(response.Status, progress.IsGrpc, response.Head.GrpcStatus, now);
        return true;
    }

    public override void End(FastPathProgress progress)
    {
        if (progress.Link is not null)
        {
            progress.Endpoint!.EndRequest();
        }
    }

    private ValueTask BeginAsync(FastPathRequestView request, in RequestPlan plan, FastPathProgress progress, CancellationToken aborted)
    {
        (progress.Plan, progress.IsGrpc) = (plan, request.Plain.Head.IsGrpc);
        if (plan.Lane != Lane.Fast || (plan.Steps is { } steps && !TryApply(steps, request)))
        {
            progress.Reason = FallbackReason.Route;
            return default;
        }

        if (identity.Current is not { } credentials)
        {
            progress.Rejection = OutboundForwarder.NoIdentity;
            return default;
        }

        if (!plan.Cluster.Circuit.TryRequest())
        {
            progress.Rejection = RetryingForwarder.Overflow(request, plan.Cluster, "requests");
            return default;
        }

        if (!TryAcquireLink(request, plan, credentials, progress))
        {
            plan.Cluster.Circuit.EndRequest();
            return default;
        }

        if (request.NeedsHttp2Hint(plan.Cluster))
        {
            Http2Hint.AddTo(request.Message);
        }

        request.EndHead();
        if (progress.Link!.Direct?.TryBegin(request.Plain.IsOnlyOnce, aborted) is not { } exchange)
        {
            return ConnectAsync(request, progress, aborted);
        }

        Start(exchange, request, progress);
        return default;
    }

    private static bool TryApply(RouteSteps steps, FastPathRequestView request)
    {
        if (steps.Rewrite is { } rewrite)
        {
            var target = rewrite.Apply(request.Target.Text);
            if (!HttpSyntax.IsValidTarget(target))
            {
                return false;
            }

            request.Message.SetTarget(target);
        }

        steps.RequestHeaders?.Apply(request.EditHeaders());
        return true;
    }

    private bool TryAcquireLink(FastPathRequestView request, in RequestPlan plan, PeerCredentials credentials, FastPathProgress progress)
    {
        progress.Hash = plan.Cluster.Model.Hash is null ? default : plan.Cluster.HashOf(request, request.Target.Query, request.Client);
        progress.Endpoint = plan.Cluster.Pick(progress.Hash.Value, [], request.Plain.Head.IsChunked ? null : request.Plain.Head.Length);
        if (progress.Endpoint is not { } endpoint)
        {
            progress.Rejection = RetryingForwarder.NoEndpoint(request, plan.Cluster);
            return false;
        }

        progress.Reason = FallbackReason.Endpoint;
        if (endpoint.Load.IsProbeDue(progress.Started))
        {
            return false;
        }

        var link = endpoint.AcquireLink(credentials);
        if (!link.MayUseKmux)
        {
            link.Release();
            return false;
        }

        (progress.Link, progress.Dials) = (link, link.Dials);
        progress.Timeouts = plan.Policy.StartTimeouts(time.OnCurrentLoop());
        progress.Timeouts?.Begin();
        endpoint.BeginRequest(progress.Started);
        return true;
    }

    /// <summary>Waits for a link here, so that a burst of first requests does not put every connection into Kestrel.</summary>
    private static async ValueTask ConnectAsync(FastPathRequestView request, FastPathProgress progress, CancellationToken aborted)
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(aborted, progress.Timeouts?.Attempt ?? default);
        if (await progress.Link!.ConnectAsync(either.Token, aborted) is { } exchange)
        {
            Start(exchange, request, progress);
        }
    }

    private static void Start(Http1Exchange exchange, FastPathRequestView request, FastPathProgress progress) =>
        progress.Exchange = new Http1UpstreamExchange(exchange, request.Plain.IsOnlyOnce, progress.Timeouts?.Attempt ?? default);
}
