using k8s.Models;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Kubernetes.Catalog;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Model;

namespace Konsul.Mesh.Kubernetes.Deployments;

/// <summary>Whether the servers can give a pod a trial.</summary>
internal static class Guardability
{
    private const string Key = GuardAnnotation.Key;

    /// <returns>Why they cannot; null if they can.</returns>
    public static string? Obstacle(V1Pod pod, ClusterCache cache)
    {
        if (pod.Guard() is not { } guard)
            return $"the pod does not ask for a guard with the annotation {Key}";
        if (guard.Error is not null)
            return guard.Error;
        if (pod.Version() is null)
            return WorkloadGuard.Unsupported(pod.Owner()?.Kind);
        if (!pod.IsInjected() || NameOf(pod) is not { } name)
            return $"{Key} has no effect on pods outside the mesh";
        return GetsCalls(pod, name, cache)
            ? null
            : $"{Key} has no effect on pods that no Service selects, because there are no calls to judge";
    }

    /// <summary>What makes the guard of a pod without an obstacle protect less than it should.</summary>
    /// <param name="deployment">Null if it could not be read.</param>
    public static IEnumerable<string> Limits(V1Pod pod, StoredDeployment? deployment, ClusterCache cache)
    {
        var ofServices =
            from service in ServicesOf(pod, cache)
            where service.Spec.PublishNotReadyAddresses == true
            select $"Service {service.Name()} has publishNotReadyAddresses, so kube-proxy and the cluster's DNS send calls "
                + "to pods that are held or rejected";
        return deployment is null ? ofServices : WorkloadGuard.Warnings(deployment.Manifest).Concat(ofServices);
    }

    /// <summary>The qualified identity of a pod. One that has no obstacle has one.</summary>
    public static string? IdentityOf(V1Pod pod) => NameOf(pod) is { } name ? QualifiedName.Of(pod.Namespace(), name) : null;

    public static IEnumerable<V1Service> ServicesOf(V1Pod pod, ClusterCache cache) =>
        cache.Services.InNamespace(pod.Namespace()).Where(service => service.Selects(pod) && service.TcpPorts().Any());

    private static string? NameOf(V1Pod pod) => new PodAnnotations(pod, warn: _ => { }).ServiceName();

    /// <summary>A Service that has the pod's name decides who gets the calls for that name, whatever port the pod declares.</summary>
    private static bool GetsCalls(V1Pod pod, string name, ClusterCache cache) =>
        ServicesOf(pod, cache).Any()
        || (pod.GetAnnotation(Annotations.ServicePort) is not null && cache.Services.Get(pod.Namespace(), name) is null);
}
