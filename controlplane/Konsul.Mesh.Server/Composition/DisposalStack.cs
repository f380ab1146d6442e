namespace Konsul.Mesh.Server.Composition;

/// <summary>Disposes its parts in reverse order, so dependencies outlive their users.</summary>
internal sealed class DisposalStack : IAsyncDisposable
{
    private readonly Stack<object?> _parts = new();

    public T Own<T>(T part)
    {
        _parts.Push(part);
        return part;
    }

    public async ValueTask DisposeAsync()
    {
        while (_parts.TryPop(out var part))
        {
            if (part is IAsyncDisposable disposable)
                await disposable.DisposeAsync();
            else
                (part as IDisposable)?.Dispose();
        }
    }
}
