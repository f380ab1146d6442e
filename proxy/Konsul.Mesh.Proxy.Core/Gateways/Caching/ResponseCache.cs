using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;
using Konsul.Mesh.Proxy.Core.Listeners.Ingress;
using Konsul.Mesh.Proxy.Core.Outbound;
using Konsul.Mesh.Proxy.Core.Routing;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Loops;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Core.Gateways.Caching;

/// <summary>An ingress gateway's shared HTTP cache (RFC 9111), between routing and forwarding.</summary>
/// <remarks>
/// ASP.NET Core's caching middleware cannot revalidate or invalidate, replaces Date, and answers conditional requests for errors with 304.
/// </remarks>
internal sealed class ResponseCache : IDisposable
{
    /// <summary>The first wait may only reveal the Vary headers.</summary>
    private const int MaxWaits = 2;

    private readonly CacheStore _store;
    private readonly TransitBudget _transit;
    private readonly RequestCollapser _collapser;
    private readonly ResponseCacheMetrics _metrics;
    private readonly TimeProvider _time;
    private readonly IDisposable _gauge;

    public ResponseCache(long maxBytes, BufferBudget buffers, ResponseCacheMetrics metrics, TimeProvider time)
    {
        (_store, _collapser, _metrics, _time) = (new CacheStore(maxBytes, time), new RequestCollapser(time), metrics, time);
        _transit = new TransitBudget(maxBytes / 2, buffers);
        _gauge = metrics.ObserveSize(() => _store.Bytes);
    }

    /// <summary>Responses are recorded from YARP's output, and served through the request's <c>HttpContext</c>.</summary>
    /// <param name="cache">Null for a gateway without one.</param>
    public static bool NeedsGeneralPath(ResponseCache? cache, ProxyRequest request, IngressService service) =>
        cache is not null && CacheRules.IsCacheable(request, service);

    /// <inheritdoc cref="CacheStore.EvictHalf"/>
    public void EvictHalf() => _store.EvictHalf();

    /// <summary>Call before sessions and header edits.</summary>
    /// <returns>Null for a request that bypasses the cache, as every request on the fast path does.</returns>
    public SendFilter? FilterFor(ProxyRequest request, IngressService service) =>
        GeneralPath.Serves(request) ? CreateFilter(GeneralPath.Require(request, "The response cache"), service) : null;

    /// <summary>
    /// Has an unsafe request, on either path, invalidate its URL before the client learns that it succeeded. Call before header edits.
    /// </summary>
    public void InvalidateAfter(ProxyRequest request)
    {
        if (!CacheRules.IsUnsafe(request.Method))
        {
            return;
        }

        var url = UrlOf(request);
        request.OnStatus = status =>
        {
            if (status < StatusCodes.Status400BadRequest)
            {
                _store.Invalidate(url);
            }
        };
    }

    /// <inheritdoc cref="ProxyEngine.PurgeResponseCache"/>
    public int Purge(string? host, string? path, string? prefix)
    {
        var name = host is null ? null : HostName.Of(host);
        return _store.Purge(url => (name is null || url.Host == name)
            && (path is null || url.Path == path)
            && url.Path.StartsWith(prefix ?? "", StringComparison.Ordinal));
    }

    public void Dispose()
    {
        _gauge.Dispose();
        _store.Dispose();
    }

    private static CacheUrl UrlOf(ProxyRequest request) =>
        new(HostName.Of(request.Header("Host")), request.Path, request.Target.Query.ToString());

    /// <summary>Adds Cache-Status (RFC 9211) when the response starts.</summary>
    private static void Report(HttpResponse response, Func<string> outcome) => response.OnStarting(() =>
    {
        response.Headers.Append("Cache-Status", $"konsul; {outcome()}");
        return Task.CompletedTask;
    });

    private static Task BypassAsync(RequestContext context, Func<PooledTask<LocalReply?>> send)
    {
        Report(context.Http.Response, static () => "fwd=bypass; detail=intentions");
        return context.RespondAsync(send());
    }

    private SendFilter? CreateFilter(RequestContext context, IngressService service)
    {
        if (context is not { Affinity: null, OriginalTarget: null, Body.Exists: false, IsGrpc: false }
            || !CacheRules.IsCacheable(context, service))
        {
            return null;
        }

        var authority = context.RequestHeaders.Host.ToString();
        var url = UrlOf(context);
        return (plan, send) =>
        {
            if (CacheScope.Of(plan.Cluster) is not { } scope)
            {
                return BypassAsync(context, send);
            }

            var routeTimeout = plan.Policy.IdleTimeout;
            var idleTimeout = routeTimeout > TimeSpan.Zero ? routeTimeout : context.Services.Options.RequestIdleTimeout;
            var sender = new BodySender(context, _transit, idleTimeout, _time);
            return SendAsync(context, CacheKey.OfResource(context, authority, plan, scope), url, scope, sender, send);
        };
    }

    private async Task SendAsync(
        RequestContext context, string resource, CacheUrl url, CacheScope scope, BodySender sender, Func<PooledTask<LocalReply?>> send)
    {
        var (key, lease) = await CollapseAsync(context, resource);
        using var held = lease;
        if (context.Aborted.IsCancellationRequested)
        {
            context.Flag = ResponseFlag.DC;
            return;
        }

        var stored = scope.IsCurrent ? _store.Find(key) : null;
        if (stored is not null && IsFresh(stored))
        {
            lease?.Dispose();
            _metrics.Hits.Inc();
            Report(context.Http.Response, static () => "hit");
            await sender.SendAsync(stored.WriteHead(Preconditions.Of(context.RequestHeaders), context.Http.Response, _time.GetUtcNow()));
            return;
        }

        var stale = stored is { HasValidator: true } ? stored : null;
        using var exchange = new CacheExchange(context, _store, _transit, sender, _time)
        {
            Key = key,
            Scope = scope,
            Lease = lease,
            Stale = stale,
        };
        Report(context.Http.Response, () => exchange.Outcome);
        LocalReply? reply = null;
        try
        {
            reply = await exchange.ForwardAsync(resource, url, send);
        }
        finally
        {
            _metrics.Misses.Inc();
            await exchange.FinishAsync(reply);
        }
    }

    private bool IsFresh(StoredResponse? stored) => _time.GetUtcNow() < stored?.Freshness.StaleAt;

    /// <returns>The key to look up, and a lease if other requests are to wait for this one.</returns>
    private async ValueTask<(string Key, RequestCollapser.Lease? Lease)> CollapseAsync(RequestContext context, string resource)
    {
        var waits = 0;
        while (true)
        {
            var vary = _store.VaryOf(resource);
            var key = CacheKey.OfVariant(resource, vary, context.RequestHeaders);
            if (IsFresh(_store.Find(key)) || _store.IsUncacheable(key))
            {
                return (key, null);
            }

            if (_collapser.TryAcquire(key) is { } lease)
            {
                // The previous holder may have stored another Vary just now.
                if (vary.SequenceEqual(_store.VaryOf(resource)))
                {
                    return (key, lease);
                }

                lease.Dispose();
            }
            else if (++waits > MaxWaits || !await _collapser.WaitAsync(key, context.Http.RequestAborted))
            {
                return (key, null);
            }
        }
    }
}
