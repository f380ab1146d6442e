using System.Collections.Concurrent;
using k8s;
using k8s.Models;

namespace Konsul.Mesh.Kubernetes.Runtime;

/// <summary>The last known objects of one type. One informer writes it; any thread may read.</summary>
internal sealed class ResourceCache<T>
    where T : class, IKubernetesObject<V1ObjectMeta>
{
    private readonly ConcurrentDictionary<string, ConcurrentDictionary<string, T>> _namespaces = new(StringComparer.Ordinal);

    /// <summary>The old and the new object, null where there is none. Raised after the change, on the informer's thread.</summary>
    public event Action<T?, T?>? Changed;

    public IEnumerable<T> All => _namespaces.SelectMany(ns => ns.Value.Select(item => item.Value));

    /// <param name="ns">"" for a cluster-scoped type.</param>
    /// <param name="name">The object's name.</param>
    public T? Get(string ns, string name) => _namespaces.GetValueOrDefault(ns)?.GetValueOrDefault(name);

    public IEnumerable<T> InNamespace(string ns) => _namespaces.GetValueOrDefault(ns)?.Select(item => item.Value) ?? [];

    public void Upsert(T item)
    {
        var (ns, name) = KeyOf(item);
        var objects = _namespaces.GetOrAdd(ns, _ => new(StringComparer.Ordinal));
        var old = objects.GetValueOrDefault(name);
        objects[name] = item;
        Changed?.Invoke(old, item);
    }

    public void Remove(T item)
    {
        var (ns, name) = KeyOf(item);
        if (!_namespaces.TryGetValue(ns, out var objects) || !objects.TryRemove(name, out var old))
            return;
        if (objects.IsEmpty)
            _namespaces.TryRemove(ns, out _);
        Changed?.Invoke(old, null);
    }

    /// <summary>Takes the result of a list request, and raises <see cref="Changed"/> only for what differs.</summary>
    public void Replace(IReadOnlyCollection<T> items)
    {
        var listed = items.Select(KeyOf).ToHashSet();
        foreach (var gone in All.Where(item => !listed.Contains(KeyOf(item))).ToList())
            Remove(gone);
        foreach (var item in items.Where(i => Get(i.Namespace() ?? "", i.Name())?.ResourceVersion() != i.ResourceVersion()))
            Upsert(item);
    }

    private static (string Namespace, string Name) KeyOf(T item) => (item.Namespace() ?? "", item.Name());
}
