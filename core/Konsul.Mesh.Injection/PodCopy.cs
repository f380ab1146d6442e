using System.Text.Json.Nodes;

namespace Konsul.Mesh.Injection;

/// <summary>An injected pod's spec without its annotations, as kubectl debug --copy-to creates it.</summary>
internal static class PodCopy
{
    public static bool Is(JsonObject pod) => pod.Annotation(Annotations.Status) is null && (HadSidecar(pod) || HadLibrary(pod));

    /// <summary>Restores the annotations that the containers show. The service name is checked like any that a pod asks for.</summary>
    public static void RestoreAnnotations(JsonObject pod)
    {
        var annotations = pod.EnsureObject("metadata").EnsureObject("annotations");
        annotations[Annotations.Status] = SidecarDefaults.Injected;
        if (HadLibrary(pod))
        {
            var container = LibraryContainer.Find(pod);
            annotations[Annotations.ServiceName] ??= LibraryVariables.ServiceName(container);
            annotations[Annotations.Library] ??= "true";
            annotations[Annotations.LibraryContainer] ??= container.TextAt("name");
            return;
        }

        if (ServiceName(pod) is not { } name)
            return;
        annotations[Annotations.ServiceName] ??= name;
        var workload = WorkloadVolume.OfSidecar(pod);
        if (workload.HasSpiffeSocket)
            annotations[Annotations.SpiffeSocket] ??= "true";
        if (workload.HasXds)
            annotations[Annotations.Proxyless] ??= "true";
        else
            annotations[Annotations.TransparentProxy] ??= PodSpec.HasCapture(pod) ? "true" : "false";
    }

    private static bool HadSidecar(JsonObject pod) =>
        SidecarContainers.HasVolumes(pod) && (ServiceName(pod) is not null || !PodSpec.HasContainer(pod, SidecarDefaults.ContainerName));

    private static bool HadLibrary(JsonObject pod) =>
        SidecarContainers.HasMemberVolumes(pod) && LibraryVariables.ServiceName(LibraryContainer.Find(pod)) is not null;

    private static string? ServiceName(JsonObject pod) => PodSpec.SidecarArguments(pod)
        .FirstOrDefault(argument => argument.StartsWith(SidecarContainers.ServicePrefix, StringComparison.Ordinal))
        ?[SidecarContainers.ServicePrefix.Length..];
}
