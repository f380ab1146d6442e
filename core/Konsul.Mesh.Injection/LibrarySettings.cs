using System.Text.Json.Nodes;

namespace Konsul.Mesh.Injection;

/// <summary>The validated annotations of a pod whose app runs the mesh itself, with the .NET library.</summary>
/// <param name="Container">The name of that app's container.</param>
/// <param name="ExcludedPorts">The ports on which the pod takes plaintext by its own choice.</param>
internal sealed record LibrarySettings(string Container, IReadOnlyList<int> ExcludedPorts)
{
    /// <summary>Each of these switches needs a container of the mesh. Without what it promises, the app would fail.</summary>
    private static readonly (string Key, string Reason)[] RefusedSwitches =
    [
        (Annotations.Proxyless, "a library pod has no xDS agent"),
        (Annotations.Secrets, "a library pod has no sidecar to deliver secrets"),
        (Annotations.SpiffeSocket, "a library pod has no sidecar to serve the socket"),
    ];

    private static readonly string[] InertAnnotations =
    [
        Annotations.ExcludeOutboundPorts, Annotations.ExcludeOutboundCidrs, Annotations.ExcludeUids, Annotations.UnlistedPorts,
        Annotations.ProxyLogLevel, Annotations.ProxyCpuRequest, Annotations.ProxyCpuLimit, Annotations.ProxyMemoryRequest,
        Annotations.ProxyMemoryLimit, Annotations.RequestIdleTimeout, Annotations.AppSourceAddress,
    ];

    /// <returns>Null if the pod does not ask for the library.</returns>
    /// <exception cref="InjectionException">An annotation is invalid, or cannot apply to a library pod.</exception>
    public static LibrarySettings? Read(JsonObject pod, List<string> warnings)
    {
        if (!AnnotationValues.IsOn(pod, Annotations.Library))
        {
            if (pod.Annotation(Annotations.LibraryContainer) is not null)
                warnings.Add($"{Annotations.LibraryContainer} has no effect unless {Annotations.Library} is true");
            return null;
        }

        RefuseSidecarFeatures(pod);
        WarnOfInertAnnotations(pod, warnings);
        var excludedPorts = AnnotationValues.List(pod.Annotation(Annotations.ExcludeInboundPorts))
            .Select(port => PodSpec.AppPort(pod, Annotations.ExcludeInboundPorts, port));
        var settings = new LibrarySettings(ChooseContainer(pod), [.. excludedPorts]);
        settings.WarnOfOtherContainersPorts(pod, warnings);
        return settings;
    }

    private static string ChooseContainer(JsonObject pod)
    {
        var names = pod.ObjectsAt("spec", "containers").Select(container => container.TextAt("name")).OfType<string>().ToList();
        var choices = string.Join(", ", names);
        if (pod.Annotation(Annotations.LibraryContainer) is not { } chosen)
        {
            return names is [var only]
                ? only
                : throw new InjectionException($"set {Annotations.LibraryContainer} to the container that uses the library: {choices}");
        }

        return names.Contains(chosen)
            ? chosen
            : throw AnnotationValues.Invalid(Annotations.LibraryContainer, chosen, $"must be one of the pod's containers: {choices}");
    }

    private static void RefuseSidecarFeatures(JsonObject pod)
    {
        foreach (var (key, reason) in RefusedSwitches)
        {
            if (AnnotationValues.IsOn(pod, key))
                throw new InjectionException($"{key}: {reason}; remove it or {Annotations.Library}");
        }

        if (AnnotationValues.Switch(pod.Annotation(Annotations.UnlistedPorts)) == false)
            throw new InjectionException($"{Annotations.UnlistedPorts}: a library pod cannot close ports; use a NetworkPolicy");
    }

    private static void WarnOfInertAnnotations(JsonObject pod, List<string> warnings)
    {
        var inert = InertAnnotations.Where(key => pod.Annotation(key) is not null).ToList();
        if (AnnotationValues.IsOn(pod, Annotations.TransparentProxy))
            inert.Add(Annotations.TransparentProxy);
        if (pod.Annotation(Annotations.MutualTlsMode) == "permissive")
            inert.Add(Annotations.MutualTlsMode);
        warnings.AddRange(inert.Select(key => $"{key} has no effect in a library pod"));
    }

    /// <summary>A sidecar would protect these ports, so a pod that moves to the library must not open them unnoticed.</summary>
    private void WarnOfOtherContainersPorts(JsonObject pod, List<string> warnings) => warnings.AddRange(
        from container in PodSpec.AppContainers(pod)
        where container.TextAt("name") != Container
        from port in PodSpec.TcpPorts(container)
        let number = port.NumberAt("containerPort")
        where !ExcludedPorts.Any(excluded => excluded == number)
        select $"port {number} of container {container.TextAt("name")} is outside the mesh, and takes plaintext from anyone; "
            + $"list it in {Annotations.ExcludeInboundPorts} to confirm that");
}
