using System.Net;
using k8s;
using k8s.Autorest;
using k8s.Models;
using Konsul.Mesh.Kubernetes.Catalog;

namespace Konsul.Mesh.Kubernetes.Deployments;

/// <summary>Writes the condition of gates that await a release, and announces a verdict on the pods and on their Deployment.</summary>
internal sealed class GateWriter(IKubernetes client, DeploymentReader deployments, Action<SyncWarning> record, TimeProvider time)
{
    /// <param name="pods">Of one version.</param>
    public async Task WriteAsync(IReadOnlyList<V1Pod> pods, GateCondition condition, CancellationToken cancellation)
    {
        List<V1Pod> changed = [];
        foreach (var pod in pods.Where(condition.IsNewsFor))
        {
            if (await PatchAsync(pod, condition, cancellation))
                changed.Add(pod);
        }

        if (changed.Count == 0 || EventReasonOf(condition) is not { } reason)
            return;
        var isNormal = condition.Reason == GateReason.Released;
        foreach (var pod in changed)
            record(SyncWarning.On(pod, reason, condition.Message) with { IsNormal = isNormal });
        if (await deployments.ReadAsync(changed[0], cancellation) is { } deployment)
            record(SyncWarning.On(deployment.Reference, changed[0].Namespace(), reason, condition.Message) with { IsNormal = isNormal });
    }

    private static string? EventReasonOf(GateCondition condition) => condition.Reason switch
    {
        GateReason.Released => "VersionReleased",
        GateReason.NotJudged => "VersionNotJudged",
        GateReason.Rejected => "VersionRejected",
        GateReason.LastResort => "VersionLastResort",
        _ => null,
    };

    /// <returns>False if the pod has changed or gone. The next poll sees what became of it.</returns>
    private async Task<bool> PatchAsync(V1Pod pod, GateCondition condition, CancellationToken cancellation)
    {
        var patch = new V1Patch(condition.ToPatch(pod, time.GetUtcNow()).ToJsonString(), V1Patch.PatchType.StrategicMergePatch);
        try
        {
            await client.CoreV1.PatchNamespacedPodStatusAsync(patch, pod.Name(), pod.Namespace(), cancellationToken: cancellation);
            return true;
        }
        catch (HttpOperationException e) when (e.Response.StatusCode is HttpStatusCode.NotFound or HttpStatusCode.Conflict)
        {
            return false;
        }
    }
}
