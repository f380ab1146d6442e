using System.Net;

namespace Konsul.Mesh.Http.Messages;

/// <summary>A response body that is read directly from the connection.</summary>
internal sealed class ResponseContent(Stream body) : StreamedContent<Stream>(body)
{
    protected override Task<Stream> CreateContentReadStreamAsync(CancellationToken cancellationToken) => Task.FromResult(Source);

    protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) => Source.CopyToAsync(stream);
}
