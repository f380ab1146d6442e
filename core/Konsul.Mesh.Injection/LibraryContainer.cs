using System.Text.Json.Nodes;
using Konsul.Mesh.Model;

namespace Konsul.Mesh.Injection;

/// <summary>
/// The app container of a library pod, which runs the mesh in its own process with Konsul.Mesh.AspNetCore. It gets what a sidecar would:
/// settings, credentials, a cache and the two ports. Nothing here needs a privilege, so the pod keeps its Pod Security level.
/// </summary>
internal static class LibraryContainer
{
    private static readonly (string Name, int Number)[] Ports =
        [(SidecarDefaults.InboundPortName, SidecarDefaults.InboundPort), (SidecarDefaults.HealthPortName, SidecarDefaults.HealthPort)];

    /// <summary>The container that has the library's variables; null if none has.</summary>
    public static JsonObject? Find(JsonObject pod) =>
        pod.ObjectsAt("spec", "containers").FirstOrDefault(container => LibraryVariables.Find(container, LibraryVariables.Pod) is not null);

    /// <summary>Whether the injector added this port to the container.</summary>
    public static bool IsOwnPort(JsonNode? port) =>
        Ports.Any(own => port.TextAt("name") == own.Name && port.NumberAt("containerPort") == own.Number);

    /// <exception cref="InjectionException">The container uses a variable or a path that the mesh needs.</exception>
    public static void Add(JsonObject pod, PodSettings settings, InjectorConfig config, List<string> warnings)
    {
        var container = pod.ObjectsAt("spec", "containers").First(c => c.TextAt("name") == settings.Library!.Container);
        LibraryVariables.Add(container, settings.ServiceName, config, warnings);
        var upstreams = UpstreamAnnotation.Parse(pod.Annotation(Annotations.Upstreams), Names.DefaultNamespace);
        LibraryVariables.AddUpstreamPorts(container, upstreams);
        foreach (var mount in SidecarContainers.MemberMounts())
        {
            var path = mount.TextAt("mountPath")!;
            if (PodSpec.MountWithin([container], path, except: mount.TextAt("name")!) is { } taken)
                throw new InjectionException($"the path {path} is reserved for the mesh, and overlaps {taken}");
            container.EnsureArray("volumeMounts").Add((JsonNode)mount);
        }

        foreach (JsonNode volume in SidecarContainers.MemberVolumes(config))
            pod.EnsureObject("spec").EnsureArray("volumes").Add(volume);
        foreach (var (name, number) in Ports)
            container.EnsureArray("ports").Add(SidecarContainers.Port(name, number));
    }

    /// <summary>
    /// The app has no plaintext port for the kubelet, so its probes and hooks go to the health port, and from there to the app in memory.
    /// The readiness probe then also covers the mesh, which keeps callers away from a pod that has no certificate yet.
    /// </summary>
    public static void RewriteProbes(JsonObject pod, LibrarySettings settings, List<string> warnings)
    {
        var container = Find(pod)!;
        container["readinessProbe"] ??= DefaultReadinessProbe();
        var probes = LibraryVariables.ReadProbes(container);
        if (ProbeRewriter.Rewrite(pod, [container], probes, [SidecarDefaults.HealthPort, .. settings.ExcludedPorts]))
            LibraryVariables.WriteProbes(container, probes);

        var readinessPort = PodSpec.ResolvePort(container.TextAt("readinessProbe", "httpGet", "port"), [container]);
        if (readinessPort != SidecarDefaults.HealthPort)
        {
            warnings.Add(
                $"the readiness probe of container {settings.Container} does not go through the mesh, so the pod may be ready before "
                + "it has joined; probe a port that is not excluded, or remove the probe");
        }
    }

    /// <summary>Undoes both methods above, except for the pod's volumes.</summary>
    public static void Remove(JsonObject pod)
    {
        if (Find(pod) is not { } container)
            return;
        ProbeRewriter.Restore([container], LibraryVariables.ReadProbes(container));
        if (JsonNode.DeepEquals(container["readinessProbe"], DefaultReadinessProbe()))
            container.Remove("readinessProbe");
        LibraryVariables.Remove(container);
        container.RemoveItems("volumeMounts", SidecarContainers.IsOwnVolume);
        container.RemoveItems("ports", IsOwnPort);
    }

    /// <summary>The first probe precedes the app's start, so the period adds to the time until the pod is ready.</summary>
    private static JsonObject DefaultReadinessProbe() => SidecarContainers.Probe("/ready", periodSeconds: 2, failureThreshold: 3);
}
