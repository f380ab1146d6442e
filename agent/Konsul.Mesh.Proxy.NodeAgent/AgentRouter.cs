using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Hosting;
using Konsul.Mesh.Hosting.Admin;
using Konsul.Mesh.Proxy.Control.AgentApi;
using Konsul.Mesh.Proxy.NodeAgent.Cache;
using Konsul.Mesh.Proxy.NodeAgent.Edge;
using Konsul.Mesh.Proxy.NodeAgent.Servers;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Konsul.Mesh.Proxy.NodeAgent;

/// <summary>Decides where a request is served: by the agent's own routes, from the cache, by the write queue or by a server.</summary>
/// <param name="local">The agent's own routes.</param>
/// <param name="offline">Null unless writes are queued.</param>
internal sealed class AgentRouter(
    ProgramContext context, AgentTokens tokens, TokenLending lending, RemoteCallers remote, RequestDelegate local,
    CachedReads reads, WatchCache cache, OfflineKv? offline, AgentRelay relay)
{
    private readonly MetricsHandler _metrics = new(context.Metrics);
    private readonly ReadinessHandler _ready = new(context.Readiness, () => context.Drain.IsDraining);

    public async Task HandleAsync(HttpContext http)
    {
        try
        {
            var request = tokens.LendDefault(http, lending);
            if (request.Path is not ("/metrics" or "/ready" or "/health/ready" or "/health/live"))
                remote.Require(http.Connection.RemoteIpAddress);
            await (request.Path.Split('/') switch
            {
                ["", "metrics"] => _metrics.HandleAsync(http),
                ["", "health", "ready"] => _ready.HandleAsync(http),

                // Once the agent is ready, a server adds whether there is a leader.
                ["", "ready"] when context.Readiness.Missing.Count > 0 => _ready.HandleAsync(http),
                ["", "health", "live"] => PlainResponse.WriteAsync(http, "alive\n"),
                ["", "v1", "agent", not ("members" or "join" or "force-leave" or "connect"), ..] => local(http),
                _ => ForwardAsync(http, request),
            });
        }
        catch (ApiException e)
        {
            await BufferedResponse.Error(e).WriteToAsync(http.Response);
        }
        catch (BadHttpRequestException e)
        {
            await BufferedResponse.Error(new ApiException(e.StatusCode, e.Message)).WriteToAsync(http.Response);
        }
        catch (OperationCanceledException) when (http.RequestAborted.IsCancellationRequested)
        {
            // The client has gone.
        }
    }

    private async Task ForwardAsync(HttpContext http, ClientRequest request)
    {
        // A server redirects a path that is not clean.
        var isClean = new RequestTarget(request.Path, "").CleanPath() == request.Path;
        if (offline is not null && request.IsKv)
            await offline.WaitForDrainAsync(request, isWrite: !HttpMethods.IsGet(http.Request.Method), http.RequestAborted);
        if (isClean && CachedReads.IsCacheable(http, request) && await reads.TryHandleAsync(http, request, context.Drain.Draining))
            return;

        if (!HttpMethods.IsGet(http.Request.Method) && AffectedBy(request) is { } affected)
        {
            http.Response.OnStarting(() =>
            {
                cache.Invalidate(affected);
                return Task.CompletedTask;
            });
        }

        if (isClean && offline?.CanQueue(http, request) == true)
        {
            await offline.WriteAsync(http, request);
            return;
        }

        if (request.Path == "/v1/snapshot")
            http.Features.GetRequiredFeature<IHttpMaxRequestBodySizeFeature>().MaxRequestBodySize = null;
        await relay.HandleAsync(http);
    }

    /// <summary>The cached targets that a write may change; null for none.</summary>
    private static Func<string, bool>? AffectedBy(ClientRequest write)
    {
        if (!write.IsKv)
            return write.Path.Split('/') is ["", "v1", "catalog" or "txn" or "acl" or "snapshot", ..] ? _ => true : null;
        return KvTarget.Parse(write.Target).Affects;
    }
}
