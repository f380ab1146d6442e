using k8s;
using k8s.Models;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Kubernetes.Catalog;
using Konsul.Mesh.Kubernetes.Runtime;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Kubernetes.Trust;

/// <summary>Publishes the mesh's root certificates as a ConfigMap in the release's namespace and every meshed one.</summary>
internal sealed class RootsPublisher(
    ResourceCache<V1Namespace> namespaces, MeshedNamespaces meshed, string release, IKubernetes client, ServerClient server,
    TimeProvider time, ILogger log) : IReconciler
{
    private const int Workers = 4;
    private static readonly ResourceType ConfigMaps = new("", "v1", "configmaps") { Name = SidecarDefaults.RootsConfigMap };

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        var (queue, published) = (new WorkQueue<string>("Publishing the CA roots", time, log), new ResourceCache<V1ConfigMap>());
        var informer = new Informer<V1ConfigMap>(client, ConfigMaps, published, time, log);
        string? bundle = null;
        published.Changed += (old, now) => queue.Add((now ?? old).Namespace());
        namespaces.Changed += OnNamespace;
        meshed.Changed += queue.Add;
        await Task.WhenAll(
            informer.RunAsync(cancellationToken),
            queue.RunAsync(PublishAsync, Workers, cancellationToken),
            new ServerWatch(server, time, log).RunAsync("/v1/connect/ca/roots", async body =>
            {
                await informer.Synced.WaitAsync(cancellationToken);
                var roots = body["Roots"]!.AsArray().Select(root => $"{((string)root!["RootCert"]!).Trim()}\n")
                    .Order(StringComparer.Ordinal);
                if (string.Concat(roots) is { Length: > 0 } latest && Interlocked.Exchange(ref bundle, latest) != latest)
                {
                    foreach (var ns in namespaces.All)
                        queue.Add(ns.Name());
                }

                return TimeSpan.FromMilliseconds(50);
            }, cancellationToken));
        namespaces.Changed -= OnNamespace;
        meshed.Changed -= queue.Add;

        void OnNamespace(V1Namespace? old, V1Namespace? now) => queue.Add((now ?? old).Name());

        async Task PublishAsync(string ns, CancellationToken token)
        {
            // A copy in a namespace that has left the mesh stays current, because its pods may come back.
            var (roots, copy) = (Volatile.Read(ref bundle), published.Get(ns, SidecarDefaults.RootsConfigMap));
            var wanted = ns == release || meshed.Contains(ns) || copy?.GetLabel(ManagedObjects.ManagedByLabel) == ManagedObjects.Manager;
            if (roots is null || !wanted || ManagedObjects.IsGone(namespaces.Get("", ns))
                || copy?.Data?.Contains(new(SidecarDefaults.RootsKey, roots)) == true)
                return;
            var map = new V1ConfigMap { Data = new Dictionary<string, string> { [SidecarDefaults.RootsKey] = roots } };
            var patch = await ManagedObjects.ApplyPatchAsync(client, map, SidecarDefaults.RootsConfigMap, token);
            await client.CoreV1.PatchNamespacedConfigMapAsync(
                patch, SidecarDefaults.RootsConfigMap, ns, fieldManager: ManagedObjects.Manager, force: true, cancellationToken: token);
        }
    }
}
