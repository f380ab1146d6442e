namespace Konsul.Mesh.Http.Messages;

/// <summary>Base of response bodies of unknown length that are read from a source, which they own.</summary>
public abstract class StreamedContent<T>(T source) : HttpContent
    where T : IDisposable
{
    protected T Source => source;

    protected sealed override Task<Stream> CreateContentReadStreamAsync() => CreateContentReadStreamAsync(CancellationToken.None);

    protected abstract override Task<Stream> CreateContentReadStreamAsync(CancellationToken cancellationToken);

    protected sealed override bool TryComputeLength(out long length)
    {
        length = 0;
        return false;
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            source.Dispose();
        }

        base.Dispose(disposing);
    }
}
