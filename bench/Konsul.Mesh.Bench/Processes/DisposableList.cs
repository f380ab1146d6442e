namespace Konsul.Mesh.Bench.Processes;

/// <summary>Owns a varying number of programs, and stops them all.</summary>
internal sealed class DisposableList : IAsyncDisposable
{
    private readonly List<IAsyncDisposable> _items = [];

    public T Add<T>(T item)
        where T : IAsyncDisposable
    {
        _items.Add(item);
        return item;
    }

    public async ValueTask DisposeAsync() => await Task.WhenAll(_items.Select(item => item.DisposeAsync().AsTask()));
}
