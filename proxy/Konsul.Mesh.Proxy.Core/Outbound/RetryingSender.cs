using Konsul.Mesh.Proxy.Core.Clusters;
using Konsul.Mesh.Proxy.Core.Clusters.Dialing;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.Proxy.Core.Resilience;
using Konsul.Mesh.Proxy.Core.Routing;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Transport.Loops;
using Yarp.ReverseProxy.Forwarder;

namespace Konsul.Mesh.Proxy.Core.Outbound;

/// <summary>Sends a routed request within its cluster's circuit breaker limits, retrying on other endpoints where that is safe.</summary>
internal sealed class RetryingSender(IdentityState identity, TimeProvider time)
{
    /// <summary>Another cluster for a request whose own has no endpoint; null fails the request.</summary>
    public Func<ProxyRequest, ClusterState?>? SuccessorOf { get; init; }

    public async PooledTask<LocalReply?> SendAsync(ProxyRequest request, RoutePolicy policy)
    {
        var (cluster, attempts, isUpgrade) = (request.Cluster!, request.Attempts, request.IsUpgrade);
        if (identity.Current is not { } credentials)
        {
            return LocalReply.Unavailable(ResponseFlag.NI, "the proxy has no certificate yet");
        }

        if (!cluster.Circuit.TryRequest())
        {
            return Overflow(request, "requests");
        }

        if (isUpgrade && !cluster.Circuit.TryConnection())
        {
            cluster.Circuit.EndRequest();
            return Overflow(request, "connections");
        }

        try
        {
            if (!attempts.TryAdmit(cluster.Circuit))
            {
                return Overflow(request, "requests");
            }

            if (!attempts.TryBegin(cluster, policy))
            {
                if (SuccessorOf?.Invoke(request) is { } successor)
                {
                    attempts.End();
                    request.Cluster = successor;
                    return await SendAsync(request, policy);
                }

                if (!await WaitForEndpointAsync(request, cluster, policy))
                {
                    var reason = cluster.ReportEmpty();
                    return LocalReply.Unavailable(ResponseFlag.UH, IsPublic(request) ? "no healthy upstream for the service" : reason);
                }
            }

            while (true)
            {
                AttemptResult result;
                attempts.Start(credentials);
                var (endpoint, link) = (attempts.Endpoint, attempts.Link);
                try
                {
                    result = await request.SendAsync(app: null, attempts.Timeouts);
                    Observe(request, endpoint, result);
                }
                finally
                {
                    EndAttempt(request, endpoint, link);
                    attempts.Hedge?.Dispose();
                }

                if (!attempts.IsResponseDiscarded
                    && (result.Error == ForwarderError.None || !attempts.TryRetry(result.Classify(attempts.Timeouts))))
                {
                    return result.Finish(request, NameOf(request), attempts.Timeouts);
                }

                await request.DelayAsync(attempts.Pause);
            }
        }
        finally
        {
            attempts.End();
            LeaveCircuit(request, cluster.Circuit, isUpgrade);
        }
    }

    /// <returns>Whether the request has its first endpoint now.</returns>
    private async ValueTask<bool> WaitForEndpointAsync(ProxyRequest request, ClusterState cluster, RoutePolicy policy)
    {
        while (cluster.AwaitsEndpoint(request.Started) && !request.Aborted.IsCancellationRequested && !IsOverdue())
        {
            await request.DelayAsync(EndpointWait.Interval);
            if (request.Attempts.TryPickFirst())
            {
                return true;
            }
        }

        return request.Attempts.TryPickFirst();

        bool IsOverdue() => policy.RequestTimeout > TimeSpan.Zero && time.GetElapsedTime(request.Started) >= policy.RequestTimeout;
    }

    private static void EndAttempt(ProxyRequest request, EndpointState endpoint, PeerLink link)
    {
        if (request.TunnelClaims is { } tunnel)
        {
            tunnel.KeepAttempt(endpoint, link);
            return;
        }

        endpoint.EndRequest();
        link.Release();
    }

    private static void LeaveCircuit(ProxyRequest request, CircuitBreaker circuit, bool isUpgrade)
    {
        // A cluster that has passed the request on to its successor does not carry the tunnel.
        if (request.TunnelClaims is { HasCircuit: false } tunnel)
        {
            tunnel.KeepCircuit(circuit);
            tunnel.Retries = request.Attempts.Retries;
            return;
        }

        circuit.EndRequest();
        if (isUpgrade)
        {
            circuit.EndConnection();
        }
    }

    private static LocalReply Overflow(ProxyRequest request, string what) =>
        LocalReply.Unavailable(ResponseFlag.UO, $"circuit breaker open: too many {what} to {NameOf(request)}");

    /// <summary>Ingress clients do not learn internal service names.</summary>
    private static bool IsPublic(ProxyRequest request) => request.Destination.Ingress is not null;

    private static string NameOf(ProxyRequest request) => IsPublic(request) ? "the service" : request.Cluster!.Model.Config.Name;

    /// <summary>Feeds load balancing and outlier detection with the outcomes that the response headers did not settle.</summary>
    private void Observe(ProxyRequest request, EndpointState endpoint, in AttemptResult result)
    {
        var (attempts, error) = (request.Attempts, result.Error);
        var isTimedOut = attempts.Timeouts is { IsAttemptTimedOut: true };
        if (!result.HasResponse)
        {
            if (result.IsClientGone || isTimedOut || error == ForwarderError.RequestTimedOut)
            {
                endpoint.Health.Responses.OnCanceled(time.GetTimestamp());
            }

            if (!result.IsClientGone && (isTimedOut ? Outcome.LocalFailure : Outcomes.OfNoResponse(error)) is { } outcome
                && result.Find<DialException>() is not { IsOverflow: true })
            {
                endpoint.Cluster.Observe(endpoint, outcome, time.GetTimestamp());
            }
        }
        else if (attempts.AwaitsGrpcStatus)
        {
            var flag = error == ForwarderError.None ? request.Flag
                : isTimedOut ? ResponseFlag.UT
                : error == ForwarderError.ResponseBodyDestination ? ResponseFlag.UC
                : ResponseFlag.DC;
            attempts.Endpoint.ObserveGrpcEnd(request.TrailingGrpcStatus, flag, request.BytesRelayed > 0, time.GetTimestamp());
        }
    }
}
