using System.Globalization;
using Microsoft.AspNetCore.Http;
using Microsoft.Net.Http.Headers;

namespace Konsul.Mesh.Proxy.Core.Gateways.Caching;

/// <summary>A response as the origin sent it, before the gateway's edits.</summary>
/// <param name="Headers">Never changed.</param>
internal sealed record StoredResponse(int Status, IHeaderDictionary Headers, Freshness Freshness)
{
    /// <summary>An estimate for a header's strings and dictionary entry, besides their characters.</summary>
    private const int HeaderOverhead = 96;

    private static readonly CachedBody NoBody = new();

    /// <summary>They concern the connection on which the response arrived (RFC 9111 section 3.1).</summary>
    private static readonly string[] UnstoredHeaders =
        [HeaderNames.Connection, HeaderNames.ProxyAuthenticate, HeaderNames.ProxyAuthorization, "Proxy-Authentication-Info"];

    /// <summary>They describe the stored bytes, so a 304 cannot change them (RFC 9111 section 3.2).</summary>
    private static readonly string[] BodyHeaders =
        [HeaderNames.ContentLength, HeaderNames.ContentEncoding, HeaderNames.ContentRange, HeaderNames.ContentMD5, HeaderNames.ETag];

    /// <summary>A 304 leaves out the metadata that does not guide caches (RFC 9110 section 15.4.5).</summary>
    private static readonly string[] RepresentationHeaders =
        [HeaderNames.ContentLength, HeaderNames.ContentType, HeaderNames.ContentEncoding, HeaderNames.ContentLanguage];

    public CachedBody Body { get; init; } = NoBody;

    /// <summary>Whether the origin can be asked if it is still current.</summary>
    public bool HasValidator => Status == StatusCodes.Status200OK && (Headers.ETag.Count > 0 || Headers.LastModified.Count > 0);

    public long Bytes => Body.Length + Headers.Sum(h => HeaderOverhead + (sizeof(char) * (h.Key.Length + h.Value.ToString().Length)));

    public static IHeaderDictionary CopyForStorage(IHeaderDictionary headers)
    {
        var copy = new HeaderDictionary(headers.Count);
        foreach (var (name, values) in headers.Where(h => !UnstoredHeaders.Contains(h.Key, StringComparer.OrdinalIgnoreCase)))
        {
            copy[name] = values;
        }

        return copy;
    }

    /// <summary>The headers after the origin has confirmed the response with a 304.</summary>
    public IHeaderDictionary HeadersUpdatedBy(IHeaderDictionary notModified)
    {
        var updated = CopyForStorage(Headers);
        updated.Remove(HeaderNames.Age);
        var updates = CopyForStorage(notModified).Where(h => !BodyHeaders.Contains(h.Key, StringComparer.OrdinalIgnoreCase));
        foreach (var (name, values) in updates)
        {
            updated[name] = values;
        }

        return updated;
    }

    /// <summary>Sets the status and headers for a request, which may be conditional.</summary>
    /// <returns>The body to send.</returns>
    public CachedBody WriteHead(Preconditions request, HttpResponse response, DateTimeOffset now)
    {
        foreach (var (name, values) in Headers)
        {
            response.Headers[name] = values;
        }

        var age = Math.Max(0, (long)(now - Freshness.Generated).TotalSeconds);
        response.Headers.Age = age.ToString(CultureInfo.InvariantCulture);
        if (request.IsNotModified(this))
        {
            response.StatusCode = StatusCodes.Status304NotModified;
            Array.ForEach(RepresentationHeaders, name => response.Headers.Remove(name));
            return NoBody;
        }

        response.StatusCode = Status;
        response.ContentLength = Status == StatusCodes.Status204NoContent ? null : Body.Length;
        return Body;
    }
}
