using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Proxy.Core.Clusters;
using Konsul.Mesh.Proxy.Core.Clusters.Dialing;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.Proxy.Core.Requests;
using Konsul.Mesh.Proxy.Core.Resilience;
using Konsul.Mesh.Proxy.Core.Routing;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Transport.Loops;
using Microsoft.AspNetCore.Http;
using Yarp.ReverseProxy.Forwarder;

namespace Konsul.Mesh.Proxy.Core.Outbound;

/// <summary>Forwards a request to a cluster within its circuit breaker limits, retrying on other endpoints where that is safe.</summary>
internal sealed class RetryingForwarder(IHttpForwarder forwarder, ForwarderConfigs config, ProxyEngineOptions options, TimeProvider time)
{
    public Task RunAsync(RequestContext context, RequestPlan plan, PeerCredentials credentials)
    {
        var circuit = plan.Cluster.Circuit;
        if (context.FastPath?.Link is null && !circuit.TryRequest())
        {
            return context.ReplyAsync(Overflow(context, plan.Cluster, "requests"));
        }

        var upgrade = Upgrade.IsRequested(context);
        if (upgrade && !circuit.TryConnection())
        {
            circuit.EndRequest();
            return context.ReplyAsync(Overflow(context, plan.Cluster, "connections"));
        }

        return TryAllAsync(context, plan.Cluster, plan.Policy, credentials, upgrade);
    }

    public static LocalReply Overflow(IRequestView request, ClusterState cluster, string what) =>
        LocalReply.Unavailable(ResponseFlag.UO, $"circuit breaker open: too many {what} to {NameOf(request, cluster)}");

    public static LocalReply NoEndpoint(IRequestView request, ClusterState cluster)
    {
        var reason = cluster.ReportEmpty();
        return LocalReply.Unavailable(
            ResponseFlag.UH, request.Connection.Listener.Model.Ingress is null ? reason : "no healthy upstream for the service");
    }

    /// <summary>Hides internal service names from ingress clients.</summary>
    private static string NameOf(IRequestView request, ClusterState cluster) =>
        request.Connection.Listener.Model.Ingress is null ? cluster.Model.Config.Name : "the service";

    private async Task TryAllAsync(RequestContext context, ClusterState cluster, RoutePolicy policy, PeerCredentials credentials, bool upgrade)
    {
        var attempts = context.Attempts;
        try
        {
            if (!attempts.TryBegin(cluster, policy))
            {
                await context.ReplyAsync(NoEndpoint(context, cluster));
                return;
            }

            while (true)
            {
                ForwarderError error;
                using (var attempt = BeginAttempt(context, policy, credentials, upgrade))
                {
                    error = AttemptFailure.Attribute(context, await SendAsync(context, policy, attempt));
                    if (context.Tunnel is { } tunnel)
                    {
                        var idleTimeout = policy.IdleTimeout > TimeSpan.Zero ? policy.IdleTimeout : options.StreamIdleTimeout;
                        await Upgrade.RelayAsync(context, tunnel, idleTimeout, time);
                    }

                    if (context.ResponseStarted == 0)
                    {
                        RecordNoResponse(context, attempt, error);
                    }
                    else if (attempts.AwaitsGrpcStatus)
                    {
                        RecordGrpcEnd(context, attempt, error);
                    }
                }

                if (error == ForwarderError.None && !attempts.IsResponseDiscarded)
                {
                    return;
                }

                if (!attempts.IsResponseDiscarded && !attempts.TryRetry(AttemptFailure.OutcomeOf(context, error, attempts.Timeouts)))
                {
                    await UpstreamErrorReply.WriteAsync(
                        context, error, NameOf(context, cluster), attempts.Timeouts?.IsAttemptTimedOut == true);
                    return;
                }

                context.Reset();
                if (attempts.Pause > TimeSpan.Zero)
                {
                    // On another thread, the retry would use or open another loop's link.
                    var loop = EventLoop.Current;
                    await Task.Delay(attempts.Pause, time, context.Http.RequestAborted)
                        .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                    await new LoopSwitch(loop);
                }
            }
        }
        finally
        {
            attempts.End();
            cluster.Circuit.EndRequest();
            if (upgrade)
            {
                cluster.Circuit.EndConnection();
            }
        }
    }

    /// <summary>An external service gets HTTP/2 only if it declares it or the request is gRPC.</summary>
    private static bool SpeaksHttp2(RequestContext context, EndpointState endpoint) =>
        endpoint.Cluster.Model.Config.Protocol is ServiceProtocol.Http2 or ServiceProtocol.Grpc || context.IsGrpc;

    private Attempt BeginAttempt(RequestContext context, RoutePolicy policy, PeerCredentials credentials, bool upgrade)
    {
        var attempts = context.Attempts;
        var endpoint = attempts.Endpoint;
        var link = attempts.Start(credentials);
        var limit = (context.Resumed is null ? attempts.Timeouts?.Begin() : attempts.Timeouts?.Attempt) ?? CancellationToken.None;
        var isHttp1 = upgrade || ((endpoint.Target.Outside is not null || context.Affinity is not null) && !SpeaksHttp2(context, endpoint));
        var hedge = isHttp1 || context.Resumed is not null ? null : HedgingHandler.Of(context, policy, link, credentials, time);
        return new Attempt(endpoint, link, isHttp1, hedge, limit);
    }

    private ValueTask<ForwarderError> SendAsync(RequestContext context, RoutePolicy policy, Attempt attempt)
    {
        context.Lane = Lane.Pipeline;
        var link = attempt.Link;
        var invoker = context.Resumed is { } resumed ? FailedAttemptHandler.InvokerFor(resumed) ?? link.ResumeInvoker!
            : attempt.IsHttp1 ? (context.IsOrdinary ? link.External : link.Http1)
            : attempt.Hedge?.Invoker ?? link.Streams;
        var settings = config.For(context.RequestHeaders, attempt.IsHttp1, options, policy.IdleTimeout);
        return forwarder.SendAsync(context.Http, PeerLink.PeerPrefix, invoker, settings, context, attempt.Limit);
    }

    private void RecordNoResponse(RequestContext context, Attempt attempt, ForwarderError error)
    {
        var endpoint = attempt.Endpoint;
        var isCanceled = context.Http.RequestAborted.IsCancellationRequested;
        if (isCanceled || attempt.Limit.IsCancellationRequested || error == ForwarderError.RequestTimedOut)
        {
            endpoint.Load.RecordCancellation(time.GetTimestamp());
        }

        if (!isCanceled && (attempt.Limit.IsCancellationRequested ? Outcome.LocalFailure : Outcomes.OfNoResponse(error)) is { } outcome
            && ExceptionChain.Find<DialException>(UpstreamErrorReply.ExceptionOf(context)) is not { IsOverflow: true })
        {
            endpoint.Cluster.Observe(endpoint, outcome, time.GetTimestamp());
        }
    }

    private void RecordGrpcEnd(RequestContext context, Attempt attempt, ForwarderError error)
    {
        var flag = error == ForwarderError.None ? context.Flag
            : attempt.Limit.IsCancellationRequested ? ResponseFlag.UT
            : error == ForwarderError.ResponseBodyDestination ? ResponseFlag.UC
            : ResponseFlag.DC;
        context.Attempts.Endpoint.ObserveGrpcEnd(context.TrailingGrpcStatus, flag, context.BytesRelayed > 0, time.GetTimestamp());
    }

    /// <summary>The resources held by one attempt.</summary>
    private readonly record struct Attempt(
        EndpointState Endpoint, PeerLink Link, bool IsHttp1, HedgingHandler? Hedge, CancellationToken Limit) : IDisposable
    {
        public void Dispose()
        {
            Endpoint.EndRequest();
            Link.Release();
            Hedge?.Dispose();
        }
    }
}
