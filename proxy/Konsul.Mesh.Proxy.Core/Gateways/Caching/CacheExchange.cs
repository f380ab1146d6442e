using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;
using Konsul.Mesh.Telemetry.Families;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Konsul.Mesh.Proxy.Core.Gateways.Caching;

/// <summary>
/// A request that the cache cannot answer by itself. It goes to the origin, whose headers decide what is stored. If a stale response has
/// a validator, the request asks only whether that is still current, and a 304 is replaced with it.
/// </summary>
internal sealed class CacheExchange(RequestContext request, CacheStore store, TimeProvider time)
{
    private readonly Preconditions _asked = Preconditions.Of(request.RequestHeaders);
    private DateTimeOffset _sent;
    private StoredResponse? _storable;
    private Func<byte[]?>? _recordedBody;
    private bool _isConfirmed;

    /// <summary>The key that was looked up.</summary>
    public required string Key { get; init; }

    /// <summary>It may be revoked while the request waits for another one, or for the origin.</summary>
    public required CacheScope Scope { get; init; }

    /// <summary>Set when other requests wait for this one.</summary>
    public IDisposable? Lease { get; init; }

    public StoredResponse? Stale { get; init; }

    /// <summary>The parameters of Cache-Status (RFC 9211).</summary>
    public string Outcome => Stale is null ? "fwd=miss" : _isConfirmed ? "fwd=stale; fwd-status=304" : "fwd=stale";

    private HttpResponse Response => request.Http.Response;

    public async Task ForwardAsync(string resource, CacheUrl url, Func<Task> forward)
    {
        var entry = store.Begin(resource, url);
        try
        {
            (Stale is null ? _asked : Preconditions.ToValidate(Stale)).ApplyTo(request.RequestHeaders);
            (_sent, request.OnResponse) = (time.GetUtcNow(), OnResponse);
            await forward();
        }
        finally
        {
            request.OnResponse = null;
            _asked.ApplyTo(request.RequestHeaders);
            Complete(entry);
            store.End(entry);
        }
    }

    /// <summary>Runs before the gateway edits the headers, so the edits apply to hits too. After a retry it runs again.</summary>
    private HttpContent OnResponse(HttpContent content)
    {
        (_storable, _recordedBody) = (null, null);
        _isConfirmed = Stale is not null && Response.StatusCode == StatusCodes.Status304NotModified;
        if (_isConfirmed)
        {
            content.Dispose();
            return new ReadOnlyMemoryContent(ServeConfirmed(Stale!));
        }

        var headers = StoredResponse.CopyForStorage(Response.Headers);
        if (!(Response.ContentLength > store.MaxBodyBytes) && FreshnessIfStorable(Response.StatusCode, headers) is { } freshness)
        {
            _storable = new StoredResponse(Response.StatusCode, headers, freshness);
            var recording = new RecordingContent(content, store.MaxBodyBytes, MarkUncacheable);
            _recordedBody = recording.ToArray;
            return recording;
        }

        if (Response.StatusCode is not StatusCodes.Status304NotModified and < StatusCodes.Status500InternalServerError)
        {
            MarkUncacheable();
        }

        Lease?.Dispose();
        return content;
    }

    /// <summary>The 304 may bring headers, such as a cookie, that are for this client alone.</summary>
    private ReadOnlyMemory<byte> ServeConfirmed(StoredResponse stale)
    {
        var (headers, now) = (stale.HeadersUpdatedBy(Response.Headers), time.GetUtcNow());
        var freshness = FreshnessIfStorable(stale.Status, headers);
        var confirmed = stale with { Headers = headers, Freshness = freshness ?? new Freshness(now, TimeSpan.Zero) };
        if (freshness is null)
        {
            MarkUncacheable();
        }
        else
        {
            _storable = confirmed;
        }

        request.Http.Features.GetRequiredFeature<IHttpResponseFeature>().ReasonPhrase = null;
        var body = confirmed.WriteHead(_asked, Response, now);
        request.BytesRelayed = body.Length;
        return body;
    }

    private Freshness? FreshnessIfStorable(int status, IHeaderDictionary headers) =>
        Scope.IsCurrent && CacheRules.IsStorable(status, headers) ? Freshness.Of(headers, _sent, time.GetUtcNow()) : null;

    private void MarkUncacheable()
    {
        if (Stale is not null)
        {
            store.Remove(Key);
        }

        store.MarkUncacheable(Key);
        Lease?.Dispose();
    }

    private void Complete(CacheEntry entry)
    {
        if (_storable is null || request is not { IsResponseComplete: true, Flag: ResponseFlag.None })
        {
            return;
        }

        entry.Response = _isConfirmed ? _storable : _recordedBody?.Invoke() is { } body ? _storable with { Body = body } : null;
        entry.Key = CacheKey.OfVariant(entry.Resource, CacheRules.VaryOf(_storable.Headers), request.RequestHeaders);
    }
}
