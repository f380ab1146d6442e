using System.Globalization;
using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Transport.Loops;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.OutputCaching;

namespace Konsul.Mesh.Proxy.Core.Gateways.Caching;

/// <summary>The output cache policy of one request: it lets the origin's headers decide what is stored.</summary>
internal sealed class CacheExchange(RequestContext request, CacheFill fill, CacheStore store, Func<Task> forward, TimeProvider time)
    : IOutputCachePolicy
{
    /// <summary>RFC 9211.</summary>
    public const string StatusHeader = "Cache-Status";

    private readonly EventLoop? _loop = EventLoop.Current;
    private OutputCacheContext _cache = null!;
    private DateTimeOffset? _generated;

    public required string Key { get; init; }

    /// <summary>It may be revoked while the request waits for another one, or for the origin.</summary>
    public required CacheScope Scope { get; init; }

    /// <summary>Set when other requests wait for this one.</summary>
    public IDisposable? Lease { get; init; }

    public bool IsHit { get; private set; }

    public ValueTask CacheRequestAsync(OutputCacheContext context, CancellationToken cancellation)
    {
        _cache = context;
        context.EnableOutputCaching = context.AllowCacheStorage = true;
        context.AllowCacheLookup = Scope.IsCurrent;
        context.AllowLocking = false;
        context.CacheVaryByRules.CacheKeyPrefix = Key;
        context.Tags.Add(fill.Tag);
        context.HttpContext.Response.OnStarting(static state => ((CacheExchange)state).AddHeaders(), this);
        return default;
    }

    public ValueTask ServeFromCacheAsync(OutputCacheContext context, CancellationToken cancellation)
    {
        (IsHit, _generated) = (true, store.GeneratedAt(Key));
        return default;
    }

    /// <summary>The middleware's next step, on a miss.</summary>
    public async Task ForwardAsync()
    {
        await new LoopSwitch(_loop);
        var sent = time.GetUtcNow();
        IsHit = _cache.AllowCacheStorage = false;
        request.OnResponseHeaders = () => Decide(sent);
        store.Begin(fill);
        try
        {
            await forward();
        }
        finally
        {
            request.OnResponseHeaders = null;
        }
    }

    public ValueTask ServeResponseAsync(OutputCacheContext context, CancellationToken cancellation)
    {
        // Without a Content-Length the middleware cannot tell a truncated body from a complete one.
        context.AllowCacheStorage &= request is { IsResponseComplete: true, Flag: ResponseFlag.None };
        if (request.BytesRelayed > store.MaxBodyBytes)
        {
            store.MarkUncacheable(Key);
        }

        return default;
    }

    /// <summary>Runs before the middleware copies the headers and before the gateway edits them, so the edits apply to hits too.</summary>
    private void Decide(DateTimeOffset sent)
    {
        var response = request.Http.Response;
        if (Scope.IsCurrent && CacheRules.FreshnessOf(response) is var (lifetime, age) && !(response.ContentLength > store.MaxBodyBytes))
        {
            var vary = CacheRules.VaryOf(response);
            fill.Response = new(CacheKey.OfVariant(fill.Resource, vary, request.RequestHeaders), vary, sent - age, lifetime);
            _cache.AllowCacheStorage = true;
            return;
        }

        _cache.AllowCacheStorage = false;
        if (response.StatusCode is not StatusCodes.Status304NotModified and < StatusCodes.Status500InternalServerError)
        {
            store.MarkUncacheable(Key);
        }

        Lease?.Dispose();
    }

    private Task AddHeaders()
    {
        var headers = request.Http.Response.Headers;
        headers.Append(StatusHeader, IsHit ? "konsul; hit" : "konsul; fwd=miss");
        if (IsHit && _generated is { } generated)
        {
            // The middleware's Age leaves out the age that the response arrived with.
            headers.Age = Math.Max(0, (long)(time.GetUtcNow() - generated).TotalSeconds).ToString(CultureInfo.InvariantCulture);
        }

        return Task.CompletedTask;
    }
}
