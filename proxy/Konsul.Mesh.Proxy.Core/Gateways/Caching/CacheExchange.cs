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

        if (request.IsCompressionShed)
        {
            // A later request stores the compressed form.
            Lease?.Dispose();
            return content;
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

    /// <summary>
    /// The 304 may bring headers, such as a cookie, that are for this client alone. One with another ETag describes another version, so it
    /// must not renew the stored one (RFC 9111 section 4.3.4). That is served a last time under its own ETag.
    /// </summary>
    private ReadOnlyMemory<byte> ServeConfirmed(StoredResponse stale)
    {
        var isSameVersion = Response.Headers.ETag.Count == 0 || OpaqueTag(Response.Headers) == OpaqueTag(stale.Headers);
        if (!isSameVersion)
        {
            (Response.Headers.ETag, Response.Headers.LastModified) = (stale.Headers.ETag, stale.Headers.LastModified);
            Response.Headers.CacheControl = "no-store";
        }

        var (headers, now) = (stale.HeadersUpdatedBy(Response.Headers), time.GetUtcNow());
        var freshness = isSameVersion ? FreshnessIfStorable(stale.Status, headers) : null;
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

    /// <summary>Without the mark of a weak tag, which compression adds.</summary>
    private static string OpaqueTag(IHeaderDictionary headers) =>
        headers.ETag.ToString() is ['W', '/', .. var tag] ? tag : headers.ETag.ToString();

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
