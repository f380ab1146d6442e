using System.Net;
using Konsul.Mesh.Http.Http1;
using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Proxy.Core.HttpRules;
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
        && (response.Headers.NonValidated.Contains("Trailer") || HeaderRules.WantsTrailers(http.Request.Headers));

    protected override async Task<Stream> CreateContentReadStreamAsync(CancellationToken cancellationToken) =>
        new ChunkingStream(await Source.ReadAsStreamAsync(cancellationToken).ConfigureAwait(false), () => response.TrailingHeaders);

    protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) => throw new NotSupportedException();
}
