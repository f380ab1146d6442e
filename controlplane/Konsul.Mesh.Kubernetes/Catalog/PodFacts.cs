using System.Net;
using k8s.Models;
using Konsul.Mesh.Injection;

namespace Konsul.Mesh.Kubernetes.Catalog;

/// <summary>Mesh-related properties of a pod.</summary>
internal static class PodFacts
{
    public const string RegionLabel = "topology.kubernetes.io/region";
    public const string ZoneLabel = "topology.kubernetes.io/zone";

    /// <summary>The annotation alone proves nothing: it may be copied into a manifest. A host's ports must never become a pod's.</summary>
    public static bool IsInjected(this V1Pod pod) =>
        pod.GetAnnotation(Annotations.Status) == "injected" && pod.Spec.HostNetwork != true
        && (pod.HasProxyContainer() || pod.Spec.Containers.Any(HasLibrarySettings));

    /// <summary>The container decides, because the annotation of a running pod can be edited.</summary>
    public static bool IsProxyless(this V1Pod pod) => pod.IsInjected()
        && pod.RunningContainers().Any(c => c is { Name: SidecarDefaults.ContainerName, Args: [SidecarDefaults.XdsVerb, ..] });

    /// <summary>Whether the app runs the mesh in its own process. The containers decide here too.</summary>
    public static bool UsesLibrary(this V1Pod pod) => pod.IsInjected() && !pod.HasProxyContainer();

    public static bool IsCaptured(this V1Pod pod) => pod.IsInjected() && !pod.IsProxyless() && !pod.UsesLibrary()
        && AnnotationValues.Switch(pod.GetAnnotation(Annotations.TransparentProxy)) == true;

    /// <summary>The ports that take plaintext in a pod that has capture or no sidecar.</summary>
    public static IEnumerable<int> ExcludedPorts(this V1Pod pod) =>
        AnnotationValues.List(pod.GetAnnotation(Annotations.ExcludeInboundPorts)).Select(pod.ResolvePort).OfType<int>()
            .Prepend(SidecarDefaults.HealthPort).Distinct();

    /// <summary>Whether the library serves a port. It hands calls to its own app in memory, so it cannot serve another container.</summary>
    public static bool IsLibraryPort(this V1Pod pod, int port)
    {
        var othersPorts = pod.RunningContainers().Where(container => !HasLibrarySettings(container)).SelectMany(c => c.Ports ?? []);
        return port > 0 && pod.UsesLibrary() && !pod.ExcludedPorts().Contains(port)
            && !othersPorts.Any(other => other.ContainerPort == port && other.Protocol is null or "TCP");
    }

    /// <summary>A Gateway's pods register themselves.</summary>
    public static bool IsGateway(this V1Pod pod) => pod.GetLabel(Annotations.Gateway) is not null && !pod.IsInjected();

    public static bool IsFinished(this V1Pod pod) => pod.Status?.Phase is "Succeeded" or "Failed";

    public static bool IsReady(this V1Pod pod) => pod.Status?.Conditions?.Any(c => c is { Type: "Ready", Status: "True" }) == true;

    /// <summary>The primary address first.</summary>
    public static List<IPAddress> Addresses(this V1Pod pod) =>
        [.. ServiceAddresses.Parse((pod.Status?.PodIPs ?? []).Select(a => a.Ip).Prepend(pod.Status?.PodIP)).Distinct()];

    /// <summary>A TCP port given by number or by the name of a container port; null if there is none.</summary>
    public static int? ResolvePort(this V1Pod pod, string port) => ushort.TryParse(port, out var number) && number > 0
        ? number
        : pod.RunningContainers().SelectMany(c => c.Ports ?? []).FirstOrDefault(p => p.Name == port && p.Protocol is null or "TCP")
            ?.ContainerPort;

    private static bool HasProxyContainer(this V1Pod pod) => pod.RunningContainers().Any(c => c.Name == SidecarDefaults.ContainerName);

    private static bool HasLibrarySettings(V1Container container) =>
        container.Env?.Any(variable => variable.Name == SidecarDefaults.LibraryPodVariable) == true;

    private static IEnumerable<V1Container> RunningContainers(this V1Pod pod) =>
        pod.Spec.Containers.Concat(pod.Spec.InitContainers?.Where(c => c.RestartPolicy == "Always") ?? []);
}
