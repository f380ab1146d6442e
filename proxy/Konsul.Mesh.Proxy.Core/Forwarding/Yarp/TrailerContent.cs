using System.Net;
using Konsul.Mesh.Http.Http1;
using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.Proxy.Core.Requests;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Yarp;

/// <summary>
/// A response body with trailers for an HTTP/1.1 client. Kestrel cannot write those, so this applies the chunked coding itself (RFC 9112
/// section 7.1).
/// </summary>
internal sealed class TrailerContent(HttpResponseMessage response, HttpContent content) : StreamedContent<HttpContent>(content)
{
    /// <summary>Only where the app has announced trailers, or the client said that it wants any (RFC 9110 section 6.5.1).</summary>
    public static bool Suits(HttpContext http, HttpResponseMessage response) =>
        http.Request.Protocol == "HTTP/1.1"
        && response.Content.Headers.ContentLength is null
        && response.StatusCode is not (HttpStatusCode.SwitchingProtocols or HttpStatusCode.NoContent or HttpStatusCode.NotModified)
        && !HttpMethods.IsHead(http.Request.Method)
        && AreWanted(
            response.Headers.NonValidated.Contains("Trailer"), HeaderRules.WantsTrailers(http.Request.Headers),
            http.Features.Get<ConnectionState>() is { IsLink: true } && Http2Hint.IsIn(http.Request));

    /// <summary>Whether an HTTP/1.1 client gets trailers.</summary>
    /// <param name="areAnnounced">The response has a Trailer header.</param>
    /// <param name="areAccepted">The request has TE: trailers.</param>
    /// <param name="isForHttp2">The client is a sidecar whose own client speaks HTTP/2.</param>
    public static bool AreWanted(bool areAnnounced, bool areAccepted, bool isForHttp2) => areAnnounced || areAccepted || isForHttp2;

    /// <summary>HTTP/2 allows both a Content-Length and trailers. HTTP/1.1 does not, and the trailers matter more.</summary>
    public static void RemoveLengthIfTrailersFollow(HttpContext http, HttpResponseMessage response)
    {
        if (response.Version == HttpVersion.Version20 && http.Request.Protocol == "HTTP/1.1" && !HttpMethods.IsHead(http.Request.Method)
            && (response.Headers.NonValidated.Contains("Trailer") || HeaderRules.IsGrpc(http.Request)))
        {
            response.Content.Headers.ContentLength = null;
        }
    }

    protected override async Task<Stream> CreateContentReadStreamAsync(CancellationToken cancellationToken) =>
        new ChunkingStream(await Source.ReadAsStreamAsync(cancellationToken).ConfigureAwait(false), () => response.TrailingHeaders);

    protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) => throw new NotSupportedException();
}
