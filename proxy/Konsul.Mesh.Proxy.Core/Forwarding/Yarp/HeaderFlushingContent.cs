using System.Net;
using Konsul.Mesh.Http.Messages;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Yarp;

/// <summary>
/// A response body of unknown length whose headers are flushed if the first bytes are not available yet, as an idle event stream needs.
/// YARP alone would hold the headers until the first byte.
/// </summary>
internal sealed class HeaderFlushingContent(HttpContent content, HttpResponse response) : StreamedContent<HttpContent>(content)
{
    /// <summary>gRPC is left alone: its errors are a head that ends the stream, which a head sent early can no longer be. So are upgrades:
    /// their content is a stream both ways.</summary>
    public static bool Suits(HttpResponseMessage answer) =>
        answer.StatusCode != HttpStatusCode.SwitchingProtocols
        && answer.Content.Headers.ContentLength is null
        && answer.Content.Headers.ContentType?.MediaType?.StartsWith("application/grpc", StringComparison.OrdinalIgnoreCase) is not true;

    protected override async Task<Stream> CreateContentReadStreamAsync(CancellationToken cancellationToken) =>
        new HeaderFlushingStream(await Source.ReadAsStreamAsync(cancellationToken).ConfigureAwait(false), response);

    protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) => Source.CopyToAsync(stream, context);
}
