using System.Text.Json.Nodes;

namespace Konsul.Mesh.Injection;

/// <summary>Queries on the containers of a pod.</summary>
internal static class PodSpec
{
    public static IEnumerable<JsonObject> Containers(JsonObject pod) =>
        pod.ObjectsAt("spec", "initContainers").Concat(pod.ObjectsAt("spec", "containers"));

    /// <summary>All containers that the injector did not add.</summary>
    public static IEnumerable<JsonObject> AppContainers(JsonObject pod) => Containers(pod).Where(c => !IsMeshContainer(c));

    public static bool IsMeshContainer(JsonNode? container) =>
        container.TextAt("name") is SidecarDefaults.ContainerName or SidecarDefaults.InitContainerName;

    public static bool HasContainer(JsonObject pod, string name) => Containers(pod).Any(c => c.TextAt("name") == name);

    public static JsonObject? Sidecar(JsonObject pod) =>
        pod.ObjectsAt("spec", "initContainers").FirstOrDefault(c => c.TextAt("name") == SidecarDefaults.ContainerName);

    /// <summary>Whether the containers of an injected pod provide for capture, in either way.</summary>
    public static bool HasCapture(JsonObject pod) => HasContainer(pod, SidecarDefaults.InitContainerName) || CniSidecar.IsIn(pod);

    public static IEnumerable<string> SidecarArguments(JsonObject pod) =>
        (Sidecar(pod).At("args") as JsonArray ?? []).Select(argument => argument.TextAt()).OfType<string>();

    /// <summary>Describes an app's mount at or below a path. No mount point can be created inside a read-only volume.</summary>
    public static string? MountWithin(JsonObject pod, string path, string except) => MountWithin(AppContainers(pod), path, except);

    public static string? MountWithin(IEnumerable<JsonObject> containers, string path, string except) => (
        from container in containers
        from mount in container.ObjectsAt("volumeMounts")
        where mount.TextAt("name") != except && $"{mount.TextAt("mountPath")}/".StartsWith(path + "/", StringComparison.Ordinal)
        select $"volume {mount.TextAt("name")} of container {container.TextAt("name")}").FirstOrDefault();

    public static IEnumerable<JsonObject> TcpPorts(JsonObject container) =>
        container.ObjectsAt("ports").Where(port => port.TextAt("protocol") is null or "TCP");

    /// <summary>A port number, or the number of the port with that name in one of the containers; null if it is neither.</summary>
    public static int? ResolvePort(string? port, IEnumerable<JsonObject> containers) => port is null
        ? null
        : AnnotationValues.Port(port)
            ?? AnnotationValues.Port(containers.SelectMany(TcpPorts).FirstOrDefault(p => p.TextAt("name") == port).TextAt("containerPort"));

    /// <summary>The port that the annotation <paramref name="key"/> gives by number or name.</summary>
    public static int AppPort(JsonObject pod, string key, string text) => ResolvePort(text, AppContainers(pod))
        ?? throw AnnotationValues.Invalid(key, text, "must be a port between 1 and 65535, or the name of a container's TCP port");

    /// <summary>Kubernetes' default applies to templates, which the API server has not defaulted yet.</summary>
    public static long GracePeriodSeconds(JsonObject pod) => pod.NumberAt("spec", "terminationGracePeriodSeconds") ?? 30;
}
