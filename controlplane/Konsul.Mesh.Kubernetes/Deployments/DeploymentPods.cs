using k8s.Models;
using Konsul.Mesh.Kubernetes.Catalog;
using Konsul.Mesh.Kubernetes.Runtime;

namespace Konsul.Mesh.Kubernetes.Deployments;

/// <summary>The pods of one Deployment at one moment. A pod is <i>released</i> unless it has a gate and awaits its release.</summary>
internal sealed class DeploymentPods(ClusterCache cache, string ns, string deployment)
{
    private readonly List<V1Pod> _pods = [.. cache.Pods.InNamespace(ns).Where(pod => pod.DeploymentName() == deployment)];

    /// <summary>The pods that await their release, by version. The version with the newest pod comes first.</summary>
    public List<IGrouping<string, V1Pod>> Unreleased =>
    [
        .. _pods.Where(pod => pod.AwaitsRelease() && IsStaying(pod))
            .OrderByDescending(pod => pod.CreationTimestamp())
            .GroupBy(pod => pod.Version()!),
    ];

    /// <summary>Whether a released pod is running or starting.</summary>
    public bool HasReleasedPod => Released.Any(IsStaying);

    /// <summary>Whether a released pod takes calls, so that a new version can be compared with it.</summary>
    public bool IsServing => Released.Any(pod => IsStaying(pod) && (pod.IsReady() || pod.AwaitsKubelet()));

    private IEnumerable<V1Pod> Released => _pods.Where(pod => !pod.AwaitsRelease());

    /// <summary>Whether a pod of the version awaits its release, even if it is terminating.</summary>
    public bool IsHolding(string version) => _pods.Exists(pod => pod.Version() == version && pod.AwaitsRelease());

    /// <summary>A pod that shows that the version was released, even if it is terminating. One that had a gate also shows why.</summary>
    public V1Pod? ReleasedPodOf(string version) => Released.Where(pod => pod.Version() == version).MaxBy(pod => pod.HasGate());

    private static bool IsStaying(V1Pod pod) => pod.DeletionTimestamp() is null && !pod.IsFinished();
}
