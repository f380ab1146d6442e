using System.Text.Json.Nodes;

namespace Konsul.Mesh.Injection;

/// <summary>Decides which pods get a sidecar. The selectors of the chart's webhook configuration must let those pods through.</summary>
public static class InjectionPolicy
{
    /// <summary>Never injected: the mesh itself needs the cluster's DNS and network to start.</summary>
    public const string SystemNamespace = "kube-system";

    private static readonly string[] PodKeys = [Annotations.Inject, Annotations.InjectAgent, Annotations.MeshEnabled];

    /// <summary>Why the pod must stay as it is, whatever requests injection; null if it may be injected.</summary>
    public static string? SkipReason(JsonObject pod, InjectionContext context)
    {
        if (Switches(pod, context).FirstOrDefault(s => AnnotationValues.Switch(s.Value) == false) is { Key: not null } optOut)
            return $"{optOut.Key} is \"{optOut.Value}\"";
        if (pod.TextAt("spec", "hostNetwork") == "true")
            return "it uses the host network";
        if (pod.TextAt("spec", "os", "name") == "windows" || pod.TextAt("spec", "nodeSelector", "kubernetes.io/os") == "windows")
            return "it runs on Windows";
        return !WasInjected(pod) && PodSpec.HasContainer(pod, SidecarDefaults.ContainerName)
            ? $"it has its own {SidecarDefaults.ContainerName} container"
            : null;
    }

    /// <summary>Whether the pod, its namespace or one of its Services asks for injection.</summary>
    /// <exception cref="InjectionException">A label or annotation has a value that is neither on nor off.</exception>
    public static bool IsRequested(JsonObject pod, InjectionContext context)
    {
        var isRequested = WasInjected(pod) || pod.ObjectsAt("spec", "containers").SelectMany(c => c.ObjectsAt("env"))
            .Any(variable => variable.TextAt("name") == "KONSUL_ENABLED" && variable.TextAt("value") == "true");
        foreach (var (key, value) in Switches(pod, context))
        {
            isRequested |= AnnotationValues.Switch(value)
                ?? throw AnnotationValues.Invalid(key, value, "must be enabled, disabled, true or false");
        }

        return isRequested;
    }

    /// <summary>Whether a Service with this selector selects the pod. An empty selector selects nothing.</summary>
    public static bool Selects(IEnumerable<KeyValuePair<string, string>>? selector, JsonObject pod) =>
        selector?.ToList() is { Count: > 0 } labels && labels.TrueForAll(label => pod.Label(label.Key) == label.Value);

    private static bool WasInjected(JsonObject pod) => PodInjector.IsInjected(pod) || PodCopy.Is(pod);

    private static IEnumerable<(string Key, string Value)> Switches(JsonObject pod, InjectionContext context)
    {
        IEnumerable<(string Key, string? Value)> all =
        [
            .. PodKeys.Select(key => (key, pod.Annotation(key))),
            .. PodKeys.Select(key => (key, pod.Label(key))),
            ($"{Annotations.Inject} of the namespace", context.Namespace.Label(Annotations.Inject)),
            .. context.Services.Select(service => (
                $"{Annotations.MeshEnabled} of Service {service.TextAt("metadata", "name")}",
                service.Annotation(Annotations.MeshEnabled) ?? service.Label(Annotations.MeshEnabled))),
        ];
        return all.Where(s => !string.IsNullOrEmpty(s.Value)).Select(s => (s.Key, s.Value!));
    }
}
