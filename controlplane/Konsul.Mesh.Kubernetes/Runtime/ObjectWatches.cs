using k8s;
using k8s.Models;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Kubernetes.Runtime;

/// <summary>Watches each object from the first request for it, as the kubelet does. Not thread-safe.</summary>
/// <param name="changed">Called on any thread.</param>
internal sealed class ObjectWatches(IKubernetes client, Action changed, TimeProvider time, ILogger log) : IObjectSource, IDisposable
{
    private readonly Dictionary<ResourceType, (object Cache, Task Synced, CancellationTokenSource Stop)> _watches = [];
    private readonly HashSet<ResourceType> _requested = [];

    public bool TryGet<T>(string ns, string name, out T? item) where T : class, IKubernetesObject<V1ObjectMeta>
    {
        // No object has such a name, and it would change the field selector.
        item = null;
        if (!$"{ns}{name}".All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '.'))
            return true;

        var entity = typeof(T).GetKubernetesTypeMetadata();
        var type = new ResourceType(entity.Group, entity.ApiVersion, entity.PluralName) { Namespace = ns, Name = name };
        _requested.Add(type);
        if (!_watches.TryGetValue(type, out var watch))
        {
            var (cache, stop) = (new ResourceCache<T>(), new CancellationTokenSource());
            var informer = new Informer<T>(client, type, cache, time, log);
            cache.Changed += (_, _) => changed();
            informer.Synced.GetAwaiter().OnCompleted(changed);
            _ = informer.RunAsync(stop.Token);
            _watches[type] = watch = (cache, informer.Synced, stop);
        }

        var isKnown = watch.Synced.IsCompleted;
        item = ((ResourceCache<T>)watch.Cache).Get(ns, name);
        return isKnown;
    }

    /// <summary>Stops each watch that TryGet has not read since the last call.</summary>
    public void Trim()
    {
        foreach (var (type, watch) in _watches.Where(watch => !_requested.Contains(watch.Key)).ToList())
        {
            watch.Stop.Cancel();
            watch.Stop.Dispose();
            _watches.Remove(type);
        }

        _requested.Clear();
    }

    public void Dispose()
    {
        _requested.Clear();
        Trim();
    }
}
