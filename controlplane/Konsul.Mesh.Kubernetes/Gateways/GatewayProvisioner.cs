using System.Net;
using System.Text.Json;
using System.Text.Json.Nodes;
using k8s;
using k8s.Autorest;
using k8s.Models;
using Konsul.Mesh.Formats.GatewayApi;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Kubernetes.Trust;

namespace Konsul.Mesh.Kubernetes.Gateways;

/// <summary>Writes and deletes a Gateway's objects. It never touches one that belongs to something else.</summary>
internal sealed class GatewayProvisioner(IKubernetes client, TimeProvider time)
{
    private const string CertificatesAnnotation = "konsul.io/certificates-version";
    private const string HandoverManager = "konsul-replicas-handover";

    /// <summary>For a changed Secret to reach the kubelets' own watches.</summary>
    private static readonly TimeSpan Propagation = TimeSpan.FromMilliseconds(500);

    /// <returns>Why an object was not written.</returns>
    public async Task<Problem?> ApplyAsync(
        GatewayState gateway, List<(ResourceType Type, JsonNode Body)> objects, CancellationToken cancellationToken)
    {
        foreach (var (type, body) in objects)
        {
            var subject = $"{body["kind"]} {gateway.Namespace}/{gateway.Workload}";
            try
            {
                // A Gateway that was deleted and created again takes over what is left of its predecessor.
                var existing = await ReadAsync(type, gateway.Namespace, gateway.Workload, cancellationToken);
                if (existing is not null
                    && (existing.GetLabel(Annotations.Gateway), existing.GetLabel(ManagedObjects.ManagedByLabel))
                    != (gateway.Workload, ManagedObjects.Manager))
                    return new("Invalid", $"{subject} exists and is not this Gateway's; rename one of them");

                if (existing is not null && type == GatewayObjects.Deployments && gateway.Parameters.Replicas is null)
                    await HandOverReplicasAsync(existing, cancellationToken);
                await client.CustomObjects.PatchNamespacedCustomObjectAsync(
                    new V1Patch(body.ToJsonString(), V1Patch.PatchType.ApplyPatch), type.Group, type.Version, gateway.Namespace,
                    type.Plural, gateway.Workload, fieldManager: ManagedObjects.Manager, force: true, cancellationToken: cancellationToken);
            }
            catch (HttpOperationException e) when (e.Response.StatusCode is not HttpStatusCode.TooManyRequests)
            {
                return new("Invalid", $"the API server refused {subject}: {MessageOf(e)}");
            }
        }

        return null;
    }

    /// <summary>The kubelet updates a mounted Secret about once a minute, but at once when the pod's annotations change.</summary>
    public async Task RefreshMountsAsync(GatewayState gateway, IEnumerable<V1Pod> pods, CancellationToken cancellationToken)
    {
        if (gateway.Certificates is not { Data.Count: > 0 } secret
            || pods.Where(pod => pod.GetAnnotation(CertificatesAnnotation) != secret.ResourceVersion()).ToList() is not [_, ..] stale)
            return;

        await Task.Delay(Propagation, time, cancellationToken);
        var annotations = new JsonObject { [CertificatesAnnotation] = secret.ResourceVersion() };
        var patch = new V1Patch(JsonSerializer.Serialize(new { metadata = new { annotations } }), V1Patch.PatchType.MergePatch);
        await Task.WhenAll(
            stale.Select(pod => client.CoreV1.PatchNamespacedPodAsync(patch, pod.Name(), pod.Namespace(),
                cancellationToken: cancellationToken)));
    }

    /// <summary>For a Gateway that has moved to another controller's class. The Service goes last, because it marks this work.</summary>
    public async Task DeleteAsync(CustomResource gateway, CancellationToken cancellationToken)
    {
        var (ns, name) = (gateway.Namespace(), GatewayCache.WorkloadOf(gateway.Name()));
        ResourceType[] types =
            [GatewayObjects.Deployments, GatewayObjects.Budgets, GatewayObjects.Secrets, GatewayObjects.Accounts, GatewayObjects.Services];
        foreach (var type in types)
        {
            if (GatewayCache.IsOwnedBy(await ReadAsync(type, ns, name, cancellationToken), gateway))
            {
                await client.CustomObjects.DeleteNamespacedCustomObjectAsync(
                    type.Group, type.Version, ns, type.Plural, name, cancellationToken: cancellationToken);
            }
        }
    }

    private static string MessageOf(HttpOperationException error)
    {
        try
        {
            return KubernetesJson.Deserialize<V1Status>(error.Response.Content).Message;
        }
        catch (JsonException)
        {
            return $"status {(int)error.Response.StatusCode}";
        }
    }

    /// <summary>
    /// A field that its only manager stops applying returns to its default, which would cut the Gateway to one pod. So a second manager
    /// holds the current number until an autoscaler changes it.
    /// </summary>
    private async Task HandOverReplicasAsync(CustomResource deployment, CancellationToken cancellationToken)
    {
        var (type, replicas) = (GatewayObjects.Deployments, deployment.Spec?["replicas"]);
        var metadata = new { name = deployment.Name() };
        var claim = new { apiVersion = "apps/v1", kind = "Deployment", metadata, spec = new { replicas } };
        try
        {
            await client.CustomObjects.PatchNamespacedCustomObjectAsync(
                new V1Patch(JsonSerializer.Serialize(claim), V1Patch.PatchType.ApplyPatch), type.Group, type.Version,
                deployment.Namespace(), type.Plural, metadata.name, fieldManager: HandoverManager, cancellationToken: cancellationToken);
        }
        catch (HttpOperationException e) when (e.Response.StatusCode == HttpStatusCode.Conflict)
        {
            // An autoscaler has just changed the number, and manages it now.
        }
    }

    private async Task<CustomResource?> ReadAsync(ResourceType type, string ns, string name, CancellationToken cancellationToken)
    {
        try
        {
            return await client.CustomObjects.GetNamespacedCustomObjectAsync<CustomResource>(
                type.Group, type.Version, ns, type.Plural, name, cancellationToken);
        }
        catch (HttpOperationException e) when (e.Response.StatusCode == HttpStatusCode.NotFound)
        {
            return null;
        }
    }
}
