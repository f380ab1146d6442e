using k8s.Models;
using Konsul.Mesh.Injection;

namespace Konsul.Mesh.Kubernetes.Cni;

/// <summary>What pods ask of the CNI plugin.</summary>
internal static class CniPods
{
    /// <summary>The text of the pod's <see cref="CniRequest"/>; null if it has none. The node's own network is never captured.</summary>
    public static string? CaptureRequest(this V1Pod pod)
    {
        var sidecar = pod.Spec.InitContainers?.FirstOrDefault(container => container.Name == SidecarDefaults.ContainerName);
        var variable = sidecar?.Env?.FirstOrDefault(variable => variable.Name == CniRequest.Variable);
        return pod.Spec.HostNetwork == true ? null : variable?.Value;
    }
}
