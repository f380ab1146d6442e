using System.Collections.Concurrent;
using k8s;
using k8s.Models;

namespace Konsul.Mesh.Kubernetes.Runtime;

/// <summary>The last known objects of one type. Thread-safe.</summary>
internal sealed class ResourceCache<T>
    where T : class, IKubernetesObject<V1ObjectMeta>
{
    private readonly ConcurrentDictionary<string, ConcurrentDictionary<string, T>> _namespaces = new(StringComparer.Ordinal);
    private readonly Lock _writer = new();

    /// <summary>The old and the new object, null where there is none. Raised after the change, on the writer's thread.</summary>
    public event Action<T?, T?>? Changed;

    /// <summary>Turns the stored object, if any, and its new version into the object to store.</summary>
    public Func<T?, T, T> Transform { get; set; } = (_, item) => item;

    /// <summary>Whether it is empty only because the controller may not list the type.</summary>
    public bool IsForbidden { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>The version of the API that its objects were last listed with; null before that.</summary>
    public string? ApiVersion { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    public IEnumerable<T> All => _namespaces.SelectMany(ns => ns.Value.Select(item => item.Value));

    /// <param name="ns">"" for a cluster-scoped type.</param>
    public T? Get(string ns, string name) => _namespaces.GetValueOrDefault(ns)?.GetValueOrDefault(name);

    public IEnumerable<T> InNamespace(string ns) => _namespaces.GetValueOrDefault(ns)?.Select(item => item.Value) ?? [];

    public void Upsert(T item)
    {
        using var scope = _writer.EnterScope();
        var (ns, name) = KeyOf(item);
        var objects = _namespaces.GetOrAdd(ns, _ => new(StringComparer.Ordinal));
        var old = objects.GetValueOrDefault(name);
        objects[name] = item = Transform(old, item);
        Changed?.Invoke(old, item);
    }

    /// <summary>Replaces the objects for which <paramref name="update"/> returns another, bypassing <see cref="Transform"/>.</summary>
    public void UpdateAll(Func<T, T> update)
    {
        using var scope = _writer.EnterScope();
        foreach (var (ns, name) in All.Select(KeyOf))
            Update(ns, name, update);
    }

    /// <summary>The same for one object, if it exists.</summary>
    public void Update(string ns, string name, Func<T, T> update)
    {
        using var scope = _writer.EnterScope();
        if (Get(ns, name) is not { } old || update(old) is var item && ReferenceEquals(old, item))
            return;
        _namespaces[ns][name] = item;
        Changed?.Invoke(old, item);
    }

    public void Remove(T item)
    {
        using var scope = _writer.EnterScope();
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
