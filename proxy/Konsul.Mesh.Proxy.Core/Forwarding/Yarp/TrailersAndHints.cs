using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Yarp;

/// <summary>
/// Forwards request trailers and 103 Early Hints, which YARP does not. Trailers must be announced in the Trailer header. Hints go only to
/// browser navigations, because other clients may mistake a 103 for the final response.
/// </summary>
internal static class TrailersAndHints
{
    public static bool IsNeeded(HttpContext http) => HasTrailers(http.Request) || WantsHints(http.Request);

    /// <summary>Lets the request take along what it has.</summary>
    public static void Attach(HttpContext http, HttpRequestMessage request)
    {
        if (HasTrailers(http.Request))
        {
            // The forwarder leaves it out.
            request.Headers.Remove("Trailer");
            request.Headers.TryAddWithoutValidation("Trailer", http.Request.Headers.Trailer.ToString());
            request.SetTrailers(() => TrailersOf(http));
        }
        else if (WantsHints(http.Request) && InformationalResponseWriter.To(http) is { } interim)
        {
            request.SetInformationalWriter(interim);
        }
    }

    /// <summary>A request trailer must have been announced, and must not overrule the headers (RFC 9110 section 6.5.1).</summary>
    public static bool IsForwarded(string name, string announced) =>
        announced.Split(',', StringSplitOptions.TrimEntries).Contains(name, StringComparer.OrdinalIgnoreCase)
        && !HeaderRules.IsDecidedByHead(name);

    private static bool HasTrailers(HttpRequest request) =>
        request.Headers.Trailer.Count > 0 && request.HttpContext.Features.Get<IHttpRequestBodyDetectionFeature>() is { CanHaveBody: true };

    private static bool WantsHints(HttpRequest request) =>
        HttpMethods.IsGet(request.Method) && request.Headers["Sec-Fetch-Mode"] == "navigate"
        && request.HttpContext.Features.Get<IHttpRequestBodyDetectionFeature>() is { CanHaveBody: false };

    private static IEnumerable<(string Name, string Value)> TrailersOf(HttpContext http)
    {
        if (http.Features.Get<IHttpRequestTrailersFeature>() is not { Available: true } trailers)
        {
            yield break;
        }

        var announced = http.Request.Headers.Trailer.ToString();
        foreach (var (name, values) in trailers.Trailers)
        {
            foreach (var value in values)
            {
                if (IsForwarded(name, announced))
                {
                    yield return (name, value ?? "");
                }
            }
        }
    }
}
