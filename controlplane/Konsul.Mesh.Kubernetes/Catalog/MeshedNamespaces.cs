using System.Collections.Concurrent;
using k8s.Models;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Kubernetes.Runtime;

namespace Konsul.Mesh.Kubernetes.Catalog;

/// <summary>The namespaces with the injection label, an injected pod or a Gateway or backend. Create it on an empty cache.</summary>
internal sealed class MeshedNamespaces
{
    /// <summary>Per namespace: its injected pods, plus one each for the label and for Gateways.</summary>
    private readonly ConcurrentDictionary<string, int> _reasons = new(StringComparer.Ordinal);
    private readonly Lock _lock = new();

    public MeshedNamespaces(ClusterCache cache)
    {
        cache.Pods.Changed += (old, now) => Count((now ?? old).Namespace(), old?.IsInjected() == true, now?.IsInjected() == true);
        cache.Namespaces.Changed += (old, now) => Count((now ?? old).Name(), IsLabeled(old), IsLabeled(now));
    }

    /// <summary>A namespace joined or left.</summary>
    public event Action<string>? Changed;

    public IEnumerable<string> All => _reasons.Keys;

    public bool Contains(string ns) => _reasons.ContainsKey(ns);

    private static bool IsLabeled(V1Namespace? ns) => AnnotationValues.Switch(ns?.GetLabel(Annotations.Inject)) == true;

    /// <summary>Adds or removes one reason.</summary>
    public void Count(string ns, bool before, bool after)
    {
        if (before == after)
            return;
        int count;
        lock (_lock)
        {
            count = _reasons.GetValueOrDefault(ns) + (after ? 1 : -1);
            if (count > 0)
                _reasons[ns] = count;
            else
                _reasons.TryRemove(ns, out _);
        }

        if (count == (after ? 1 : 0))
            Changed?.Invoke(ns);
    }
}
