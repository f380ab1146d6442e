using k8s;
using k8s.Models;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Kubernetes.Catalog;
using Konsul.Mesh.Kubernetes.Runtime;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Kubernetes.Trust;

/// <summary>Copies the Redis password from the release's namespace to every meshed one, where sidecars read it.</summary>
internal sealed class RedisSecretPublisher(
    ResourceCache<V1Namespace> namespaces, MeshedNamespaces meshed, string release, Func<string> secretName, IKubernetes client,
    TimeProvider time, ILogger log) : IReconciler
{
    private const string Key = SidecarDefaults.RedisPasswordKey;

    /// <summary>The controller may not watch Secrets in other namespaces.</summary>
    private static readonly TimeSpan ResyncInterval = TimeSpan.FromMinutes(1);

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        var queue = new WorkQueue<string>("Copying the Redis password", time, log);
        var copying = queue.RunAsync(CopyAsync, cancellationToken);
        namespaces.Changed += OnNamespace;
        meshed.Changed += queue.Add;
        while (!cancellationToken.IsCancellationRequested)
        {
            foreach (var ns in meshed.All)
                queue.Add(ns);
            await Task.Delay(ResyncInterval, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        namespaces.Changed -= OnNamespace;
        meshed.Changed -= queue.Add;
        await copying;

        void OnNamespace(V1Namespace? old, V1Namespace? now) => queue.Add((now ?? old).Name());
    }

    private async Task CopyAsync(string ns, CancellationToken cancellationToken)
    {
        if (secretName() is not { Length: > 0 } name || ns == release || !meshed.Contains(ns)
            || ManagedObjects.IsGone(namespaces.Get("", ns)))
            return;
        var source = await client.CoreV1.ReadNamespacedSecretAsync(name, release, cancellationToken: cancellationToken);
        if (source.Data is null || !source.Data.TryGetValue(Key, out var password))
            throw new InvalidDataException($"Secret {release}/{name} has no key \"{Key}\"");
        var copy = new V1Secret { Data = new Dictionary<string, byte[]> { [Key] = password } };
        await client.CoreV1.PatchNamespacedSecretAsync(
            await ManagedObjects.ApplyPatchAsync(client, copy, name, cancellationToken), name, ns,
            fieldManager: ManagedObjects.Manager, force: true, cancellationToken: cancellationToken);
    }
}
