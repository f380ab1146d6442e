using k8s;
using k8s.Models;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Model;

namespace Konsul.Mesh.Kubernetes.Catalog;

/// <summary>Reads the annotations and labels that shape a pod's records. An invalid value gives a warning and a safe default.</summary>
internal sealed class PodAnnotations(V1Pod pod, Action<SyncWarning> warn)
{
    /// <summary>The catalog takes 64 keys of at most 128 characters; the controller needs at least two.</summary>
    private const int MaxLabels = 62;

    /// <summary>A guard has up to four keys of its own in an instance's metadata.</summary>
    private const int MaxLabelsWithGuard = 60;
    private const int MaxKeyLength = 128;
    private const string Strict = "strict";
    private const string Permissive = "permissive";

    /// <summary>The pod's identity within its namespace.</summary>
    public string? ServiceName()
    {
        var name = pod.GetAnnotation(Annotations.ServiceName);
        if ((name is null && !pod.IsInjected()) || ServiceFacts.CheckName(pod.Namespace(), name ?? "") is not { } reason)
            return name;
        Invalid(pod, $"{Annotations.ServiceName} \"{name}\" {reason}");
        return null;
    }

    public int ServicePort()
    {
        if (pod.GetAnnotation(Annotations.ServicePort) is not { } text)
            return 0;
        if (pod.ResolvePort(text.Trim()) is { } port)
            return port;
        Invalid(pod, $"{Annotations.ServicePort} \"{text}\" is neither a port number nor the name of a container's TCP port");
        return 0;
    }

    public string[] Tags() => AnnotationValues.List(pod.GetAnnotation(Annotations.ServiceTags));

    public CatalogUpstream[] Upstreams()
    {
        try
        {
            return
            [
                .. from upstream in UpstreamAnnotation.Parse(pod.GetAnnotation(Annotations.Upstreams), pod.Namespace())
                   let destination = QualifiedName.Split(upstream.DestinationName)
                   select new CatalogUpstream(destination.Name, upstream.LocalBindPort, destination.Namespace, upstream.Datacenter)
                {
                    DestinationPeer = upstream.Peer,
                },
            ];
        }
        catch (InjectionException e)
        {
            Invalid(pod, e.Message);
            return [];
        }
    }

    /// <summary>The pod's setting, else its Services', else its namespace's. Strict wins among Services.</summary>
    public string? MutualTlsMode(IEnumerable<V1Service> services, V1Namespace? ns)
    {
        var (own, ofServices, ofNamespace) = (ModeOf(pod), services.Select(ModeOf).ToList(), ModeOf(ns));
        return own ?? (ofServices.Contains(Strict) ? Strict : ofServices.Contains(Permissive) ? Permissive : ofNamespace);
    }

    /// <summary>The labels as instance metadata. Keys that start with "konsul" are the controller's, and are left out.</summary>
    public SortedDictionary<string, string> Labels() => new(
        (pod.Labels() ?? new Dictionary<string, string>())
            .Where(label => label.Key.Length <= MaxKeyLength && !label.Key.StartsWith("konsul", StringComparison.OrdinalIgnoreCase))
            .OrderBy(label => label.Key, StringComparer.Ordinal)
            .Select(label => KeyValuePair.Create(label.Key.Replace('/', '_'), label.Value))
            .DistinctBy(label => label.Key).Take(pod.Guard() is null ? MaxLabels : MaxLabelsWithGuard).ToDictionary());

    private string? ModeOf(IMetadata<V1ObjectMeta>? item)
    {
        var text = item?.GetAnnotation(Annotations.MutualTlsMode) ?? item?.GetLabel(Annotations.MutualTlsMode);
        var mode = text?.Trim().ToLowerInvariant();
        if (mode is null or Strict or Permissive)
            return mode;
        Invalid(item!, $"{Annotations.MutualTlsMode} must be \"{Strict}\" or \"{Permissive}\", not \"{text}\"; using \"{Strict}\"");
        return Strict;
    }

    private void Invalid(IMetadata<V1ObjectMeta> item, string message) => warn(SyncWarning.On(item, "InvalidAnnotation", message));
}
