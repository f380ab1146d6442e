using System.Net;
using Konsul.Mesh.Http.Messages;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Yarp;

/// <summary>
/// A response body of unknown length whose headers are flushed if the first bytes are not available yet, as idle event streams and
/// gRPC's initial metadata need. YARP alone would hold the headers until the first byte.
/// </summary>
internal sealed class HeaderFlushingContent(HttpContent content, HttpResponse response) : StreamedContent<HttpContent>(content)
{
    protected override async Task<Stream> CreateContentReadStreamAsync(CancellationToken cancellationToken) =>
        new HeaderFlushingStream(await Source.ReadAsStreamAsync(cancellationToken), response);

    protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) => Source.CopyToAsync(stream, context);
}
