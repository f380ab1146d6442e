using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.Kubernetes.Catalog;

/// <summary>
/// Keeps the records of a meshed pod, as critical, for a while after its Service has turned to pods without sidecars. kube-proxy may
/// still lead to the pod, which refuses plaintext, and the records tell callers to pick the new pods themselves. Not thread-safe.
/// </summary>
/// <param name="isLeavingMesh">Whether a pod without a sidecar provides the catalog service of this namespace and name.</param>
/// <param name="expired">Takes a node whose records are due for removal. It is called on a timer's thread.</param>
internal sealed class DepartingPods(Func<string, string, bool> isLeavingMesh, Action<string> expired, TimeProvider time) : IDisposable
{
    /// <summary>kube-proxy's default period for a full sync, and as long as a sidecar serves a removed name.</summary>
    public static readonly TimeSpan Duration = TimeSpan.FromSeconds(30);

    private readonly Dictionary<string, Dictionary<RecordKey, Departure>> _nodes = [];

    /// <summary>The instances to keep on a node, each followed by its proxy.</summary>
    /// <param name="removed">The node's records that the cluster no longer calls for.</param>
    public List<RecordKey> Keep(string node, IReadOnlyCollection<RecordKey> removed)
    {
        _nodes.Remove(node, out var earlier);
        Dictionary<RecordKey, Departure> departures = [];
        foreach (var instance in removed.Where(key => key.Kind == "Service" && removed.Contains(ProxyOf(key))))
        {
            if (earlier?.Remove(instance, out var known) == true)
                departures[instance] = known;
            else if (isLeavingMesh(instance.Namespace, instance.Id))
                departures[instance] = new Departure(() => expired(node), time);
        }

        foreach (var ended in earlier?.Values.AsEnumerable() ?? [])
            ended.Dispose();
        if (departures.Count > 0)
            _nodes[node] = departures;
        return [.. departures.Where(departure => !departure.Value.IsOver).SelectMany(d => new[] { d.Key, ProxyOf(d.Key) })];
    }

    /// <summary>The check of a record that is kept.</summary>
    public static CatalogCheck CheckOf(string node, RecordKey kept)
    {
        var service = kept.Id.Replace(CatalogService.ProxyName(""), "", StringComparison.Ordinal);
        return CatalogCheck.Readiness(node, kept, KubernetesCatalog.NotAnEndpoint + service);
    }

    public void Dispose()
    {
        foreach (var departure in _nodes.Values.SelectMany(departures => departures.Values))
            departure.Dispose();
    }

    private static RecordKey ProxyOf(RecordKey instance) => instance with { Id = CatalogService.ProxyName(instance.Id) };

    private sealed class Departure : IDisposable
    {
        private readonly ITimer _timer;
        private volatile bool _isOver;

        public Departure(Action expired, TimeProvider time)
        {
            _timer = time.CreateTimer(_ => End(), null, Duration, Timeout.InfiniteTimeSpan);

            void End()
            {
                _isOver = true;
                expired();
            }
        }

        public bool IsOver => _isOver;

        public void Dispose() => _timer.Dispose();
    }
}
