using System.Net;

namespace Konsul.Mesh.Http.Http1;

/// <summary>The content of a 101 response: the connection itself, which it owns.</summary>
public sealed class UpgradedContent(Stream connection, ReadOnlyMemory<byte> received) : HttpContent
{
    public Stream Connection => connection;

    /// <summary>The bytes of the new protocol that arrived together with the response head.</summary>
    public ReadOnlyMemory<byte> Received => received;

    protected override async Task SerializeToStreamAsync(Stream stream, TransportContext? context)
    {
        await stream.WriteAsync(received);
        await connection.CopyToAsync(stream);
    }

    protected override bool TryComputeLength(out long length)
    {
        length = 0;
        return false;
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            connection.Dispose();
        }

        base.Dispose(disposing);
    }
}
