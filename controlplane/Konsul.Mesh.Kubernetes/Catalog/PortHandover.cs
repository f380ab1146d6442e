using k8s.Models;
using Konsul.Mesh.Kubernetes.Runtime;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Kubernetes.Catalog;

/// <summary>Takes the steps of <see cref="PortAliases"/>, each once the servers have acknowledged the one before.</summary>
/// <param name="writeAddresses">Stores the addresses of all ports of a Service.</param>
internal sealed class PortHandover(
    ClusterCache cache, Func<V1Service, CancellationToken, Task> writeAddresses, TimeProvider time, ILogger log) : IReconciler
{
    /// <summary>Most of a step is waiting.</summary>
    private const int Workers = 64;

    /// <summary>Lets a step reach the proxies, and the calls that were routed before it reach their pods.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        var queue = new WorkQueue<(string Namespace, string Name)>("Renaming a port", time, log);
        cache.Services.Changed += OnService;
        foreach (var service in cache.Services.All)
            OnService(null, service);
        await queue.RunAsync(StepAsync, Workers, cancellationToken);
        cache.Services.Changed -= OnService;

        void OnService(V1Service? old, V1Service? now)
        {
            if (now is not null && PortAliases.Of(now).Count > 0)
                queue.Add((now.Namespace(), now.Name()));
        }
    }

    private async Task StepAsync((string Namespace, string Name) key, CancellationToken cancellationToken)
    {
        if (cache.Services.Get(key.Namespace, key.Name) is not { } written || PortAliases.Of(written).Count == 0)
            return;

        await writeAddresses(written, cancellationToken);
        await cache.Writes.WaitAsync(cancellationToken);
        await Task.Delay(Pause, time, cancellationToken);

        // If the ports were edited meanwhile, that has queued the Service again.
        cache.Services.Update(key.Namespace, key.Name, now => NamesOf(now) == NamesOf(written) ? PortAliases.Advance(now) : now);
    }

    private static string NamesOf(V1Service service) => string.Join(' ', service.CatalogPorts().Select(p => $"{p.Name}:{p.Port.Port}"));
}
