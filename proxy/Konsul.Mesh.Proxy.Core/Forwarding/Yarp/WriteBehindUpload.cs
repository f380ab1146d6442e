using System.Net;
using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Yarp;

/// <summary>A request body that YARP's <paramref name="content"/> copies to a <see cref="WriteBehindStream"/>.</summary>
internal sealed class WriteBehindUpload(HttpContent content, ReplayableBody body, BufferBudget budget) : HttpContent
{
    protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) =>
        SerializeToStreamAsync(stream, context, CancellationToken.None);

    protected override async Task SerializeToStreamAsync(Stream stream, TransportContext? context, CancellationToken cancellationToken)
    {
        try
        {
            await content.CopyToAsync(body.Output = new WriteBehindStream(stream, budget), cancellationToken);
        }
        catch (Exception e) when (ExceptionChain.Find<WriteBehindStream.WriteException>(e) is not null)
        {
            // YARP throws only for failed reads. After a failed write, the upstream may still respond.
        }
    }

    protected override bool TryComputeLength(out long length)
    {
        length = 0;
        return false;
    }
}
