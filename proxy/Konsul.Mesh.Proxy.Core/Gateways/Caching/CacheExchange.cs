using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Transport.Loops;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Konsul.Mesh.Proxy.Core.Gateways.Caching;

/// <summary>
/// A request that the cache cannot answer by itself. It goes to the origin, whose headers decide what is stored. If a stale response has
/// a validator, the request asks only whether that is still current, and a 304 is replaced with it.
/// </summary>
/// <remarks>
/// Other requests may be waiting for this one, so nothing in <see cref="ForwardAsync"/> waits for its client while the response may still
/// be stored. The client gets what it has yet to read in <see cref="FinishAsync"/>.
/// </remarks>
internal sealed class CacheExchange(RequestContext request, CacheStore store, TransitBudget transit, BodySender sender, TimeProvider time)
    : IDisposable
{
    private readonly Preconditions _asked = Preconditions.Of(request.RequestHeaders);
    private DateTimeOffset _sent;
    private volatile StoredResponse? _storable;
    private CacheFill? _fill;

    /// <summary>What the client gets after a 304 from the origin.</summary>
    private CachedBody? _confirmedBody;
    private bool _isConfirmed;
    private Action? _reviewAbort;

    /// <summary>The key that was looked up.</summary>
    public required string Key { get; init; }

    /// <summary>It may be revoked while the request waits for another one, or for the origin.</summary>
    public required CacheScope Scope { get; init; }

    /// <summary>Set when other requests wait for this one.</summary>
    public RequestCollapser.Lease? Lease { get; init; }

    public StoredResponse? Stale { get; init; }

    /// <summary>The parameters of Cache-Status (RFC 9211).</summary>
    public string Outcome => Stale is null ? "fwd=miss" : _isConfirmed ? "fwd=stale; fwd-status=304" : "fwd=stale";

    private HttpResponse Response => request.Http.Response;

    /// <summary>Ends when the origin's response has been stored, or else relayed.</summary>
    /// <returns>A reply that has yet to be sent, if the request failed.</returns>
    public async Task<LocalReply?> ForwardAsync(string resource, CacheUrl url, Func<PooledTask<LocalReply?>> send)
    {
        using var abort = new DeferredAbort(request.Http, () => _storable is not null || Lease is { HasWaiters: true }, time);
        _reviewAbort = abort.Review;
        var entry = store.Begin(resource, url);
        try
        {
            (Stale is null ? _asked : Preconditions.ToValidate(Stale)).ApplyTo(request.RequestHeaders);
            (_sent, request.OnResponse) = (time.GetUtcNow(), OnResponse);
            return await send();
        }
        finally
        {
            request.OnResponse = null;
            RestoreClientStream();
            _asked.ApplyTo(request.RequestHeaders);
            Complete(entry);
            store.End(entry);
            Lease?.Dispose();
        }
    }

    /// <summary>Sends the rest of the response, at the client's pace.</summary>
    /// <param name="reply">From <see cref="ForwardAsync"/>.</param>
    public async Task FinishAsync(LocalReply? reply)
    {
        await (_fill?.Sent ?? Task.CompletedTask);
        if (reply is not null)
        {
            await request.RespondAsync(new(reply));
        }
        else if (_confirmedBody is not null && request.IsResponseComplete)
        {
            request.BytesRelayed = _confirmedBody.Length;
            await sender.SendAsync(_confirmedBody);
        }

        sender.FlagFailure();
    }

    public void Dispose() => _fill?.Dispose();

    /// <summary>Runs before the gateway edits the headers, so the edits apply to hits too. After a retry it runs again.</summary>
    private HttpContent OnResponse(HttpContent content)
    {
        RestoreClientStream();
        _fill?.Dispose();
        (_fill, _confirmedBody) = (null, null);
        _isConfirmed = Stale is not null && Response.StatusCode == StatusCodes.Status304NotModified;
        if (_isConfirmed)
        {
            content.Dispose();
            _confirmedBody = Confirm(Stale!);
            return new ReadOnlyMemoryContent(default);
        }

        var headers = StoredResponse.CopyForStorage(Response.Headers);
        if (request.IsCompressionShed)
        {
            // A later request stores the compressed form.
            GiveUp(isUncacheable: false);
        }
        else if (FreshnessIfStorable(Response.StatusCode, headers) is { } freshness)
        {
            _storable = new StoredResponse(Response.StatusCode, headers, freshness);
            _fill = new CacheFill(sender, transit) { MaxBytes = store.MaxBodyBytes, Abandoned = GiveUp };
            if (_fill.TryReserve(Response.ContentLength ?? 0))
            {
                Response.Body = _fill;
            }
        }
        else
        {
            var isTransient = Response.StatusCode is StatusCodes.Status304NotModified or >= StatusCodes.Status500InternalServerError;
            GiveUp(isUncacheable: !isTransient);
        }

        return content;
    }

    /// <summary>
    /// The 304 may bring headers, such as a cookie, that are for this client alone. One with another ETag describes another version, so it
    /// must not renew the stored one (RFC 9111 section 4.3.4). That is served a last time under its own ETag.
    /// </summary>
    private CachedBody Confirm(StoredResponse stale)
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
            GiveUp(isUncacheable: true);
        }
        else
        {
            _storable = confirmed;
        }

        request.Http.Features.GetRequiredFeature<IHttpResponseFeature>().ReasonPhrase = null;
        return confirmed.WriteHead(_asked, Response, now);
    }

    /// <summary>Without the mark of a weak tag, which compression adds.</summary>
    private static string OpaqueTag(IHeaderDictionary headers) =>
        headers.ETag.ToString() is ['W', '/', .. var tag] ? tag : headers.ETag.ToString();

    private Freshness? FreshnessIfStorable(int status, IHeaderDictionary headers) =>
        Scope.IsCurrent && CacheRules.IsStorable(status, headers) ? Freshness.Of(headers, _sent, time.GetUtcNow()) : null;

    /// <summary>The response will not be stored, so the waiting requests go on.</summary>
    /// <param name="isUncacheable">Whether the same is to be expected of the next one.</param>
    private void GiveUp(bool isUncacheable)
    {
        if (isUncacheable)
        {
            if (Stale is not null)
            {
                store.Remove(Key);
            }

            store.MarkUncacheable(Key);
        }

        _storable = null;
        Lease?.Dispose();
        _reviewAbort?.Invoke();
    }

    private void RestoreClientStream()
    {
        if (_fill is not null && Response.Body == _fill)
        {
            Response.Body = sender.Client;
        }
    }

    private void Complete(CacheEntry entry)
    {
        if (_storable is null || request is not { IsResponseComplete: true, Flag: ResponseFlag.None })
        {
            return;
        }

        var body = _fill?.Body ?? _storable.Body;
        body.TrimExcess();
        entry.Response = _storable with { Body = body };
        entry.Key = CacheKey.OfVariant(entry.Resource, CacheRules.VaryOf(_storable.Headers), request.RequestHeaders);
    }
}
