using System.Text.Json.Nodes;
using k8s;
using k8s.Models;
using Konsul.Mesh.Contracts.Rollouts;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Kubernetes.Catalog;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Kubernetes.Webhooks;

namespace Konsul.Mesh.Kubernetes.Deployments;

/// <summary>
/// Gives the readiness gate to the pods of a version that has not been released, while another version serves. The cache alone decides
/// about the pods of a running version, so those can be replaced and scaled without the servers.
/// </summary>
internal sealed class GateInjector(ClusterCache cache, VersionClient versions) : IPodGuard
{
    public async Task<IReadOnlyList<string>> ApplyAsync(string ns, JsonObject pod, CancellationToken cancellation)
    {
        if (GuardAnnotation.Parse(pod.TextAt("metadata", "annotations", GuardAnnotation.Key)) is null)
            return [];
        var model = KubernetesJson.Deserialize<V1Pod>(pod.ToJsonString());
        model.Metadata.NamespaceProperty = ns;
        if (Guardability.Obstacle(model, cache) is { } obstacle)
            return [obstacle];

        if (!model.HasGate() && await NeedsTrialAsync(model, cancellation))
        {
            var gates = pod["spec"]!["readinessGates"] ??= new JsonArray();
            gates.AsArray().Add((JsonNode)new JsonObject { ["conditionType"] = GuardAnnotation.Key });
        }

        return [];
    }

    private async Task<bool> NeedsTrialAsync(V1Pod pod, CancellationToken cancellation)
    {
        var version = pod.Version()!;
        var others = new DeploymentPods(cache, pod.Namespace(), pod.DeploymentName()!);
        if (others.ReleasedPodOf(version) is not null)
            return false;

        // A drain replaces the old and the held pods at once. A pod without a gate would then release its version, even a rejected one.
        if (!others.IsServing && !others.IsHolding(version))
            return false;

        // Only the servers remember a released version that has no pods. If they do not answer, its gate opens once they do.
        var answer = await versions.GlanceAsync(Guardability.IdentityOf(pod), version, cancellation);
        return answer.Version?.State != VersionState.Released;
    }
}
