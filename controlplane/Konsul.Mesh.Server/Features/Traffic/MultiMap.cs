namespace Konsul.Mesh.Server.Features.Traffic;

/// <summary>An index from a name to the keys that have it. Not thread-safe.</summary>
internal sealed class MultiMap<T>(StringComparer names)
{
    private readonly Dictionary<string, List<T>> _keys = new(names);

    /// <summary>In the order in which they were added.</summary>
    public IReadOnlyList<T> this[string name] => _keys.GetValueOrDefault(name) ?? [];

    public void Add(string name, T key)
    {
        if (_keys.TryGetValue(name, out var keys))
            keys.Add(key);
        else
            _keys[name] = [key];
    }

    /// <summary>Takes one pass over the name's keys, however many it removes.</summary>
    public void RemoveAll(string name, Predicate<T> isRemoved)
    {
        if (!_keys.TryGetValue(name, out var keys))
            return;
        keys.RemoveAll(isRemoved);
        if (keys.Count == 0)
            _keys.Remove(name);
    }
}
