using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.State.Catalog;

/// <summary>A query over all nodes that is evaluated again only for those that have changed. Thread-safe.</summary>
/// <param name="select">May read only that node, its instances and its checks.</param>
public sealed class NodeProjection<T>(Func<CatalogView, Node, IEnumerable<T>> select)
{
    private readonly Lock _lock = new();
    private readonly SortedDictionary<string, T[]> _byNode = new(StringComparer.Ordinal);
    private CatalogView? _catalog;
    private T[]? _all;

    /// <returns>In the order of the nodes' names, and the same list while no item has changed.</returns>
    public IReadOnlyList<T> Of(CatalogView catalog)
    {
        lock (_lock)
        {
            foreach (var name in catalog.NodesChangedSince(_catalog))
            {
                T[] items = catalog.Node(name) is { } node ? [.. select(catalog, node)] : [];
                if (items.SequenceEqual(_byNode.GetValueOrDefault(name, [])))
                    continue;
                _all = null;
                if (items.Length == 0)
                    _byNode.Remove(name);
                else
                    _byNode[name] = items;
            }

            _catalog = catalog;
            return _all ??= [.. _byNode.Values.SelectMany(items => items)];
        }
    }
}
