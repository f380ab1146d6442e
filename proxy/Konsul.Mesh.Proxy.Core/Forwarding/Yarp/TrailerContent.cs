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
    public static bool AppliesTo(RequestContext context, HttpResponseMessage response, FieldList fields) =>
        context.Protocol == "HTTP/1.1"
        && response.StatusCode is not (HttpStatusCode.NoContent or HttpStatusCode.NotModified)
        && !HttpMethods.IsHead(context.Method)
        && AreWanted(
            fields.Contains("Trailer"), HeaderRules.WantsTrailers(context.RequestHeaders),
            context.Connection.IsLink && Http2Hint.IsIn(context.RequestHeaders));

    /// <summary>Whether an HTTP/1.1 client gets trailers.</summary>
    /// <param name="areAnnounced">The response has a Trailer header.</param>
    /// <param name="areAccepted">The request has TE: trailers.</param>
    /// <param name="isForHttp2">The client is a sidecar whose own client speaks HTTP/2.</param>
    public static bool AreWanted(bool areAnnounced, bool areAccepted, bool isForHttp2) => areAnnounced || areAccepted || isForHttp2;

    /// <summary>HTTP/2 allows both a Content-Length and trailers. HTTP/1.1 does not, and the trailers matter more.</summary>
    public static void RemoveLengthIfTrailersFollow(RequestContext context, HttpResponseMessage response, FieldList fields)
    {
        if (response.Version.Major == 2 && context.Protocol == "HTTP/1.1" && !HttpMethods.IsHead(context.Method)
            && (fields.Contains("Trailer") || context.IsGrpc))
        {
            fields.Remove("Content-Length");
        }
    }

    protected override async Task<Stream> CreateContentReadStreamAsync(CancellationToken cancellationToken) =>
        new ChunkingStream(await Source.ReadAsStreamAsync(cancellationToken), () => response.TrailingHeaders);

    protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) => throw new NotSupportedException();
}
