namespace Konsul.Mesh.Kubernetes.Catalog;

/// <summary>Sets of names by key. A key with no names takes no memory.</summary>
internal sealed class MultiMap<TKey>
    where TKey : notnull
{
    private readonly Dictionary<TKey, HashSet<string>> _sets = [];

    public IReadOnlyCollection<string> this[TKey key] => _sets.TryGetValue(key, out var names) ? names : Array.Empty<string>();

    public void Add(TKey key, string name) => (_sets.TryGetValue(key, out var names) ? names : _sets[key] = []).Add(name);

    public void Remove(TKey key, string name)
    {
        if (_sets.TryGetValue(key, out var names) && names.Remove(name) && names.Count == 0)
            _sets.Remove(key);
    }
}
