using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.Proxy.Core.Listeners.Ingress;
using Konsul.Mesh.Proxy.Core.Outbound;
using Konsul.Mesh.Proxy.Core.Routing;
using Konsul.Mesh.Telemetry.Families;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.OutputCaching;
using Microsoft.Extensions.DependencyInjection;

namespace Konsul.Mesh.Proxy.Core.Gateways.Caching;

/// <summary>An ingress gateway's response cache: ASP.NET Core's output caching middleware, run between routing and forwarding.</summary>
internal sealed class ResponseCache : IDisposable
{
    /// <summary>The first wait may only reveal the Vary headers.</summary>
    private const int MaxWaits = 2;

    private readonly CacheStore _store;
    private readonly RequestCollapser _collapser;
    private readonly ResponseCacheMetrics _metrics;
    private readonly TimeProvider _time;
    private readonly ServiceProvider _services;
    private readonly RequestDelegate _middleware;
    private readonly IDisposable _gauge;

    public ResponseCache(long maxBytes, ResponseCacheMetrics metrics, TimeProvider time)
    {
        (_store, _collapser, _metrics, _time) = (new CacheStore(maxBytes, time), new RequestCollapser(time), metrics, time);
        _services = new ServiceCollection().AddLogging().AddSingleton<IOutputCacheStore>(_store)
            .AddOutputCache(options => options.MaximumBodySize = _store.MaxBodyBytes).BuildServiceProvider();
        var pipeline = new ApplicationBuilder(_services);
        pipeline.UseOutputCache().Run(static http => http.Features.GetRequiredFeature<CacheExchange>().ForwardAsync());
        _middleware = pipeline.Build();
        _gauge = metrics.ObserveSize(() => _store.Bytes);
    }

    /// <summary>Call before sessions and header edits.</summary>
    /// <returns>Null for a request that bypasses the cache.</returns>
    public SendFilter? FilterFor(RequestContext context, IngressService service)
    {
        if (context is not { Affinity: null, OriginalTarget: null, Body.Exists: false }
            || !CacheRules.IsCacheable(context, service))
        {
            return null;
        }

        var authority = context.RequestHeaders.Host.ToString();
        return (plan, forward) => CacheScope.Of(plan.Cluster) is { } scope
            ? SendAsync(context, authority, plan, scope, forward)
            : BypassAsync(context.Http.Response, forward);
    }

    /// <inheritdoc cref="ProxyEngine.PurgeResponseCache"/>
    public int Purge(string? host, string? path, string? prefix)
    {
        var name = host is null ? null : HostName.Of(host);
        return _store.Purge((h, p) =>
            (name is null || h == name) && (path is null || p == path) && p.StartsWith(prefix ?? "", StringComparison.Ordinal));
    }

    public void Dispose()
    {
        _gauge.Dispose();
        _services.Dispose();
        _store.Dispose();
    }

    private static Task BypassAsync(HttpResponse response, Func<Task> forward)
    {
        response.OnStarting(() =>
        {
            response.Headers.Append(CacheExchange.StatusHeader, "konsul; fwd=bypass; detail=intentions");
            return Task.CompletedTask;
        });
        return forward();
    }

    private async Task SendAsync(RequestContext context, string authority, RequestPlan plan, CacheScope scope, Func<Task> forward)
    {
        var http = context.Http;
        var fill = new CacheFill(CacheKey.OfResource(context, authority, plan, scope), HostName.Of(authority), context.Path);
        var (key, lease) = await CollapseAsync(context, fill.Resource);
        using var held = lease;
        if (http.RequestAborted.IsCancellationRequested)
        {
            context.Flag = ResponseFlag.DC;
            return;
        }

        var exchange = new CacheExchange(context, fill, _store, forward, _time) { Key = key, Scope = scope, Lease = lease };
        http.Features.Set(exchange);

        // The middleware takes a request's own policy from its endpoint.
        http.SetEndpoint(new Endpoint(null, new EndpointMetadataCollection(exchange), null));
        try
        {
            await _middleware(http);
        }
        finally
        {
            _store.End(fill);
            (exchange.IsHit ? _metrics.Hits : _metrics.Misses).Inc();
        }
    }

    /// <returns>The key to look up, and a lease if other requests are to wait for this one.</returns>
    private async ValueTask<(string Key, IDisposable? Lease)> CollapseAsync(RequestContext context, string resource)
    {
        var waits = 0;
        while (true)
        {
            var vary = _store.VaryOf(resource);
            var key = CacheKey.OfVariant(resource, vary, context.RequestHeaders);
            if (_store.GeneratedAt(key) is not null || _store.IsUncacheable(key))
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
