using k8s.Models;
using Konsul.Mesh.Formats.GatewayApi;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Model;

namespace Konsul.Mesh.Kubernetes.Resources;

/// <summary>Finds Services whose name is not their pods' identity. Intentions for that name do not apply to those pods.</summary>
internal sealed class ServiceIdentities(ResourceCache<V1Pod> pods)
{
    /// <summary>By qualified Service name, then by EndpointSlice: the other identity.</summary>
    private readonly Dictionary<string, SortedDictionary<string, string>> _others = [];
    private readonly Lock _lock = new();

    /// <returns>The qualified name of the Service if its result may have changed.</returns>
    public string? Update(V1EndpointSlice slice, bool deleted)
    {
        if (slice.GetLabel("kubernetes.io/service-name") is not { } name)
            return null;
        var other = deleted ? null : (slice.Endpoints ?? [])
            .Select(e => e.TargetRef is { Kind: "Pod", Name: { } pod } ? pods.Get(slice.Namespace(), pod) : null)
            .Select(pod => pod?.GetAnnotation(Annotations.Status) is null ? null : pod.GetAnnotation(Annotations.ServiceName))
            .Where(identity => identity is not null && identity != name)
            .Min(StringComparer.Ordinal);
        var service = QualifiedName.Of(slice.Namespace(), name);
        lock (_lock)
        {
            var slices = _others.GetValueOrDefault(service);
            if (slices?.GetValueOrDefault(slice.Name()) == other)
                return null;
            if (other is not null)
                (_others[service] = slices ?? new(StringComparer.Ordinal))[slice.Name()] = other;
            else if (slices!.Remove(slice.Name()) && slices.Count == 0)
                _others.Remove(service);
            return service;
        }
    }

    public Problem? Mismatch(string destination)
    {
        lock (_lock)
        {
            return _others.GetValueOrDefault(destination)?.First().Value is { } identity
                ? new("PodsHaveAnotherIdentity", $"Service {QualifiedName.NameOf(destination)} selects pods with the identity {identity}, "
                    + $"to which these intentions do not apply; set spec.destination.name to {identity}")
                : null;
        }
    }
}
