using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Primitives;
using Microsoft.Net.Http.Headers;

namespace Konsul.Mesh.Proxy.Core.Gateways.Caching;

/// <summary>The headers with which a request asks for a response only if it has changed.</summary>
internal readonly record struct Preconditions(StringValues IfNoneMatch, StringValues IfModifiedSince)
{
    public static Preconditions Of(IHeaderDictionary request) => new(request.IfNoneMatch, request.IfModifiedSince);

    /// <summary>Those that ask the origin whether a stored response is still current (RFC 9111 section 4.3.1).</summary>
    public static Preconditions ToValidate(StoredResponse stored) => new(stored.Headers.ETag, stored.Headers.LastModified);

    public void ApplyTo(IHeaderDictionary request) => (request.IfNoneMatch, request.IfModifiedSince) = (IfNoneMatch, IfModifiedSince);

    /// <summary>They apply only to a successful response, and an entity tag overrules a date (RFC 9110 section 13.2).</summary>
    public bool IsNotModified(StoredResponse stored)
    {
        if (stored.Status >= StatusCodes.Status300MultipleChoices)
        {
            return false;
        }

        if (IfNoneMatch.Count == 0)
        {
            var modified = stored.Headers.LastModified.Count > 0 ? stored.Headers.LastModified : stored.Headers.Date;
            return Freshness.ParseDate(IfModifiedSince) is { } since && Freshness.ParseDate(modified) <= since;
        }

        var current = EntityTagHeaderValue.TryParse(stored.Headers.ETag.ToString(), out var parsed) ? parsed : null;
        return EntityTagHeaderValue.TryParseList([IfNoneMatch.ToString()], out var tags)
            && tags.Any(tag => tag.Equals(EntityTagHeaderValue.Any) || tag.Compare(current, useStrongComparison: false));
    }
}
