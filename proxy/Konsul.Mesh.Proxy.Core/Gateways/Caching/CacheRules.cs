using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Model.Text;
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
        HeaderRules.ForwardedClientCertificate, .. ClientHeaders.All.Where(header => header.IsOfCertificate).Select(header => header.Name),
        HeaderNames.Range, HeaderNames.IfMatch, HeaderNames.IfUnmodifiedSince, HeaderNames.Upgrade, HeaderNames.TransferEncoding,
    ];

    /// <summary>Transfer-Encoding is set when <c>TrailerContent</c> has put the chunk framing into the body.</summary>
    private static readonly string[] UnstorableHeaders = [HeaderNames.Trailer, HeaderNames.TransferEncoding];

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

        var cacheControl = request.Header(HeaderNames.CacheControl);
        return !HeaderUtilities.ContainsCacheDirective(cacheControl, CacheControlHeaderValue.NoStoreString) && !HasCredentials(request);
    }

    /// <summary>Errors that a request's own headers can cause, and those of one instance, are never served to other clients.</summary>
    public static bool IsStorable(int status, IHeaderDictionary headers) =>
        status is 200 or 203 or 204 or 300 or 301 or 302 or 303 or 307 or 308 or 404 or 410
        && !UnstorableHeaders.Any(headers.ContainsKey)
        && !headers.Any(header => Redactor.IsSecretName(header.Key))
        && !VaryOf(headers).Contains("*")
        && !headers.ContentType.ToString().StartsWith("text/event-stream", StringComparison.OrdinalIgnoreCase);

    /// <summary>Whether a request may change its target. An unknown method may (RFC 9111 section 4.4).</summary>
    public static bool IsUnsafe(string method) => !HttpSyntax.IsSafe(method);

    public static string[] VaryOf(IHeaderDictionary response) =>
        response.Vary.ToString().Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

    /// <summary>Whether a tap would mask a part of the request. A credential in Referer is that of the page before.</summary>
    private static bool HasCredentials(IRequestView request)
    {
        foreach (var (name, values) in request.Headers)
        {
            var isReferer = name.Equals(HeaderNames.Referer, StringComparison.OrdinalIgnoreCase);
            if (Redactor.IsSecretName(name) || (!isReferer && Redactor.HasCredential(values.ToString())))
            {
                return true;
            }
        }

        return Redactor.HasCredential(request.Target.Text);
    }
}
