using Konsul.Mesh.Http.Streams;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Yarp;

/// <summary>Flushes the response headers when the first read of the body has to wait.</summary>
internal sealed class HeaderFlushingStream(Stream inner, HttpResponse response) : ReadOnlyStream
{
    private bool _passed;

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        var read = inner.ReadAsync(buffer, cancellationToken);
        if (_passed || read.IsCompleted)
        {
            _passed = true;
            return read;
        }

        _passed = true;
        return SendHeadAsync(read.AsTask(), cancellationToken);
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            inner.Dispose();
        }

        base.Dispose(disposing);
    }

    private async ValueTask<int> SendHeadAsync(Task<int> read, CancellationToken cancellationToken)
    {
        await response.Body.FlushAsync(cancellationToken);
        return await read;
    }
}
