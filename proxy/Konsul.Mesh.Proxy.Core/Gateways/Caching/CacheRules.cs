using System.Globalization;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.Proxy.Core.Listeners.Ingress;
using Konsul.Mesh.Proxy.Core.Requests;
using Microsoft.AspNetCore.Http;
using Microsoft.Net.Http.Headers;

namespace Konsul.Mesh.Proxy.Core.Gateways.Caching;

/// <summary>Which requests may use the cache and which responses may be stored: a subset of RFC 9111 for shared caches.</summary>
internal static class CacheRules
{
    private static readonly string[] BypassHeaders =
    [
        HeaderNames.Authorization, HeaderNames.ProxyAuthorization, HeaderNames.Cookie, HeaderRules.ForwardedClientCertificate,
        HeaderNames.Range, HeaderNames.IfMatch, HeaderNames.IfUnmodifiedSince, HeaderNames.Upgrade, HeaderNames.TransferEncoding,
    ];

    /// <summary>Transfer-Encoding is set when <c>TrailerContent</c> has put the chunk framing into the body.</summary>
    private static readonly string[] UnstorableHeaders =
        [HeaderNames.SetCookie, HeaderRules.Session, HeaderNames.Trailer, HeaderNames.TransferEncoding];

    /// <summary>Call before sessions and header edits, which remove credentials from the request.</summary>
    public static bool IsCacheable(IRequestView request, IngressService service)
    {
        if (request.Method != HttpMethods.Get || service.Permissions is not null)
        {
            return false;
        }

        foreach (var name in BypassHeaders)
        {
            if (request.Header(name).Count > 0)
            {
                return false;
            }
        }

        return !HeaderUtilities.ContainsCacheDirective(request.Header(HeaderNames.CacheControl), CacheControlHeaderValue.NoStoreString);
    }

    /// <returns>Null for a response that must not be stored.</returns>
    public static (TimeSpan Lifetime, TimeSpan Age)? FreshnessOf(HttpResponse response)
    {
        var headers = response.Headers;
        var age = 0u;
        return response.StatusCode is 200 or 203 or 300 or 301 or 302 or 307 or 308 or 404 or 410
            && CacheControlHeaderValue.TryParse(headers.CacheControl.ToString(), out var control)
            && control is { Private: false, NoStore: false, NoCache: false }
            && (control.SharedMaxAge ?? control.MaxAge) is { } lifetime
            && (headers.Age.Count == 0 || uint.TryParse(headers.Age.ToString(), CultureInfo.InvariantCulture, out age))
            && age < lifetime.TotalSeconds
            && !UnstorableHeaders.Any(headers.ContainsKey)
            && !VaryOf(response).Contains("*")
            && response.ContentType?.StartsWith("text/event-stream", StringComparison.OrdinalIgnoreCase) != true
            ? (lifetime, TimeSpan.FromSeconds(age))
            : null;
    }

    public static string[] VaryOf(HttpResponse response) =>
        response.Headers.Vary.ToString().Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
}
