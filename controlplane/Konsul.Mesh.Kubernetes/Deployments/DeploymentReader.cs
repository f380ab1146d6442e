using System.Text.Json.Nodes;
using k8s;
using k8s.Autorest;
using k8s.Models;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Kubernetes.Catalog;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Kubernetes.Deployments;

/// <summary>A Deployment as the API server has it.</summary>
internal sealed record StoredDeployment(JsonObject Manifest)
{
    /// <summary>kubectl describe finds an object's events by its UID.</summary>
    public V1OwnerReference Reference => new()
    {
        ApiVersion = "apps/v1",
        Kind = "Deployment",
        Name = Manifest.TextAt("metadata", "name"),
        Uid = Manifest.TextAt("metadata", "uid"),
    };

    /// <summary>A label selector that all of its ReplicaSets meet. Others may meet it too.</summary>
    public string MatchLabels =>
        string.Join(',', (Manifest.At("spec", "selector", "matchLabels") as JsonObject ?? []).Select(pair => $"{pair.Key}={pair.Value}"));

    public bool Owns(JsonObject item) => item.ObjectsAt("metadata", "ownerReferences").Any(owner => owner.TextAt("uid") == Reference.Uid);
}

/// <summary>Reads a pod's Deployment and its ReplicaSets. That is rare, so they are not cached.</summary>
internal sealed class DeploymentReader(IKubernetes client, ILogger log)
{
    /// <summary>Null if the pod has none, or it cannot be read.</summary>
    public async Task<StoredDeployment?> ReadAsync(V1Pod pod, CancellationToken cancellation)
    {
        if (pod.DeploymentName() is not { } name)
            return null;
        try
        {
            return new(await client.CustomObjects.GetNamespacedCustomObjectAsync<JsonObject>(
                "apps", "v1", pod.Namespace(), "deployments", name, cancellation));
        }
        catch (Exception e) when (e is HttpOperationException or HttpRequestException or IOException)
        {
            log.LogWarning("Reading the Deployment {Namespace}/{Name} failed: {Reason}", pod.Namespace(), name, e.Message);
            return null;
        }
    }

    /// <summary>The names of the ReplicaSets that the pod's Deployment has not scaled to 0, whether or not they have pods.</summary>
    /// <returns>Null if they cannot be read.</returns>
    public async Task<List<string>?> WantedVersionsAsync(V1Pod pod, CancellationToken cancellation)
    {
        if (await ReadAsync(pod, cancellation) is not { } deployment)
            return null;

        try
        {
            var list = await client.CustomObjects.ListNamespacedCustomObjectAsync<JsonObject>(
                "apps", "v1", pod.Namespace(), "replicasets", labelSelector: deployment.MatchLabels, cancellationToken: cancellation);
            var wanted = list.ObjectsAt("items").Where(set => deployment.Owns(set) && set.TextAt("spec", "replicas") != "0");
            return [.. wanted.Select(set => set.TextAt("metadata", "name")).OfType<string>()];
        }
        catch (Exception e) when (e is HttpOperationException or HttpRequestException or IOException)
        {
            var name = deployment.Reference.Name;
            log.LogWarning("Listing the ReplicaSets of {Namespace}/{Name} failed: {Reason}", pod.Namespace(), name, e.Message);
            return null;
        }
    }
}
