using System.Text.Json.Nodes;
using k8s;
using k8s.Models;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Kubernetes.Catalog;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Kubernetes.Webhooks;
using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.Kubernetes.Deployments;

/// <summary>
/// Gives the readiness gate to the pods of a version that <see cref="LastVersion"/> holds. The cache alone decides about the pods of a
/// version that is running, so those can be replaced and scaled without the servers.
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

        // Only the servers remember the verdict on a version that has no pods. Without their answer it may have been rejected, so the
        // pod gets the gate. That opens once they answer, or when nothing else is left to serve.
        var answer = await versions.GlanceAsync(Guardability.IdentityOf(pod)!, version, cancellation);
        var rivals = others.IsServing ? OtherInstances.Serving : OtherInstances.None;
        return answer.IsUnavailable || LastVersion.RoleOf(answer.Verdict, others.IsHolding(version), rivals) != VersionRole.Serving;
    }
}
