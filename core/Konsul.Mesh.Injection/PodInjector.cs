using System.Globalization;
using System.Text.Json.Nodes;

namespace Konsul.Mesh.Injection;

/// <summary>
/// Adds the sidecar to a pod or pod template, or the settings of the .NET library. Fields that it does not know are left as they are.
/// </summary>
public static class PodInjector
{
    public static bool IsInjected(JsonObject pod) =>
        pod.Annotation(Annotations.Status) == SidecarDefaults.Injected && (PodSpec.Sidecar(pod) ?? LibraryContainer.Find(pod)) is not null;

    /// <summary>
    /// Modifies <paramref name="pod"/>, which <see cref="InjectionPolicy"/> must not skip. A pod that is already injected keeps its
    /// sidecar; only probes and containers that were added since are changed.
    /// </summary>
    /// <returns>Warnings for the user.</returns>
    /// <exception cref="InjectionException">The pod cannot be injected, and may have been modified in part.</exception>
    public static IReadOnlyList<string> Inject(JsonObject pod, InjectionContext context, InjectorConfig config)
    {
        if (!pod.ObjectsAt("spec", "containers").Any())
            throw new InjectionException("spec.containers must be a list of at least one container");
        if (PodCopy.Is(pod))
        {
            PodCopy.RestoreAnnotations(pod);
            RemoveSidecar(pod);
        }

        var warnings = new List<string>();
        var settings = PodSettings.Read(pod, context, config, warnings);
        if (IsInjected(pod))
        {
            CheckUnchanged(pod, settings);
        }
        else
        {
            // A copy of an injected pod may have lost its init containers, as with kubectl debug.
            RemoveSidecar(pod);
            CheckReservedNames(pod);

            // This goes by the app's own ports and probes, so it precedes the library's.
            AddPreStopSleep(pod, settings.PreStopSeconds, hasService: context.Services.Count > 0);
            if (settings.Library is null)
                AddContainers(pod, settings, SidecarResources.For(pod, context, config), config);
            else
                LibraryContainer.Add(pod, settings, config, warnings);
            AddMetadata(pod, settings, config);
        }

        if (CniSidecar.IsIn(pod))
        {
            CniSidecar.MoveToFront(pod);
            if (!config.Cni)
                warnings.Add("the pod was injected for the CNI plugin, which is off, so it will not start; run konsulctl inject again");
        }

        settings.Workload.Mount(pod, warnings);
        if (settings.Redirect is { } rules)
            ProbeRewriter.Apply(pod, PodSpec.Sidecar(pod)!, rules.OpenInboundPorts);
        if (settings.Library is { } library)
            LibraryContainer.RewriteProbes(pod, library, warnings);
        return warnings;
    }

    /// <summary>Removes what an earlier injection added, so that the next one applies current settings.</summary>
    public static void RemoveSidecar(JsonObject pod)
    {
        if (pod.Annotation(Annotations.Status) != SidecarDefaults.Injected)
            return;
        if (PodSpec.Sidecar(pod) is { } sidecar)
            ProbeRewriter.Undo(pod, sidecar);
        LibraryContainer.Remove(pod);
        (pod.At("spec", "initContainers") as JsonArray)?.RemoveAll(PodSpec.IsMeshContainer);
        (pod.At("spec", "volumes") as JsonArray)?.RemoveAll(SidecarContainers.IsOwnVolume);
        SecretVolume.Unmount(pod);
        WorkloadVolume.Unmount(pod);
    }

    /// <summary>The catalog follows the annotations, so a sidecar that was made for others would never become ready.</summary>
    private static void CheckUnchanged(JsonObject pod, PodSettings settings)
    {
        var container = PodSpec.Sidecar(pod) is null ? LibraryContainer.Find(pod) : null;
        Check(Annotations.Library, container is null == settings.Library is null);
        if (settings.Library is { } library)
        {
            Check(Annotations.LibraryContainer, container.TextAt("name") == library.Container);
            Check(Annotations.ServiceName, LibraryVariables.ServiceName(container) == settings.ServiceName);
            return;
        }

        var (arguments, workload) = (PodSpec.SidecarArguments(pod), WorkloadVolume.OfSidecar(pod));
        var secrets = arguments.Where(argument => argument.StartsWith(SecretVolume.ArgumentPrefix, StringComparison.Ordinal));
        Check(Annotations.ServiceName, arguments.Contains(SidecarContainers.ServiceArgument(settings)));
        Check(Annotations.Proxyless, workload.HasXds == settings.IsProxyless);
        Check(Annotations.SpiffeSocket, workload.HasSpiffeSocket == settings.Workload.HasSpiffeSocket);
        Check(Annotations.TransparentProxy, PodSpec.HasCapture(pod) == settings.Redirect is not null);
        Check(
            $"{Annotations.Secrets} or one of its settings",
            secrets.SequenceEqual(settings.Secrets?.Arguments ?? []) && settings.Secrets?.IsMountedIn(pod) != false);

        static void Check(string setting, bool isUnchanged)
        {
            if (!isUnchanged)
                throw new InjectionException($"{setting} was changed after injection; run konsulctl inject again");
        }
    }

    private static void CheckReservedNames(JsonObject pod)
    {
        if (PodSpec.HasContainer(pod, SidecarDefaults.InitContainerName))
            throw new InjectionException($"the container name {SidecarDefaults.InitContainerName} is reserved for the mesh");
        if (pod.ObjectsAt("spec", "volumes").FirstOrDefault(SidecarContainers.IsOwnVolume).TextAt("name") is { } taken)
            throw new InjectionException($"the volume name {taken} is reserved for the mesh");
        if (LibraryContainer.Find(pod) is { } container)
        {
            throw new InjectionException(
                $"container {container.TextAt("name")} sets {LibraryVariables.Pod}, which is reserved for the injector");
        }
    }

    private static void AddContainers(JsonObject pod, PodSettings settings, JsonObject resources, InjectorConfig config)
    {
        var spec = pod.EnsureObject("spec");

        // First, so that the app's own init containers can use the network.
        var initContainers = spec.EnsureArray("initContainers");
        var sidecar = SidecarContainers.Proxy(settings, resources, config);
        initContainers.Insert(0, sidecar);
        if (settings.Redirect is { } rules)
        {
            if (config.Cni)
                CniSidecar.Configure(pod, sidecar, rules);
            else
                initContainers.Insert(0, SidecarContainers.Init(rules, resources, config));
        }

        foreach (JsonNode volume in SidecarContainers.Volumes(config))
            spec.EnsureArray("volumes").Add(volume);
        settings.Secrets?.Mount(pod);
        foreach (var secret in config.ImagePullSecrets.Except(spec.ObjectsAt("imagePullSecrets").Select(s => s.TextAt("name"))).ToList())
            spec.EnsureArray("imagePullSecrets").Add((JsonNode)new JsonObject { ["name"] = secret });
    }

    /// <summary>Callers learn of a deletion no sooner than the kubelet, so the app has to keep serving for a moment.</summary>
    private static void AddPreStopSleep(JsonObject pod, int seconds, bool hasService)
    {
        var containers = pod.ObjectsAt("spec", "containers").ToList();
        var serving = containers.FindAll(c => PodSpec.TcpPorts(c).Any() || c["readinessProbe"] is not null);
        if (serving.Count == 0 && (hasService || pod.Annotation(Annotations.ServicePort) is not null))
            serving = containers;
        serving.RemoveAll(container => container.At("lifecycle", "preStop") is not null);
        var grace = PodSpec.GracePeriodSeconds(pod);
        if (seconds == 0 || grace <= 0 || serving.Count == 0)
            return;
        foreach (var container in serving)
            container.EnsureObject("lifecycle")["preStop"] = new JsonObject { ["sleep"] = new JsonObject { ["seconds"] = seconds } };
        pod.EnsureObject("spec")["terminationGracePeriodSeconds"] = grace + seconds;
    }

    private static void AddMetadata(JsonObject pod, PodSettings settings, InjectorConfig config)
    {
        var metadata = pod.EnsureObject("metadata");
        metadata.EnsureObject("labels")[Annotations.Status] = SidecarDefaults.Injected;
        var annotations = metadata.EnsureObject("annotations");
        annotations[Annotations.Status] = SidecarDefaults.Injected;
        annotations[Annotations.ServiceName] = settings.ServiceName;
        if (settings.Library is { } library)
            annotations[Annotations.LibraryContainer] = library.Container;
        else if (!settings.IsProxyless)
            annotations[Annotations.TransparentProxy] = settings.Redirect is null ? "false" : "true";
        if (settings.CaptureForbiddenBy is { } level)
            annotations[Annotations.CaptureForbiddenBy] = level;
        if (settings.Redirect is not null)
            annotations.TryAdd(Annotations.UnlistedPorts, "true");
        if (config.PrometheusAnnotations && !annotations.Any(a => a.Key.StartsWith("prometheus.io/", StringComparison.Ordinal)))
        {
            annotations["prometheus.io/scrape"] = "true";
            annotations["prometheus.io/port"] = SidecarDefaults.HealthPort.ToString(CultureInfo.InvariantCulture);
            annotations["prometheus.io/path"] = "/metrics";
        }
    }
}
