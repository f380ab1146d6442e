using k8s;
using k8s.Models;

namespace Konsul.Mesh.Kubernetes.Catalog;

/// <summary>A problem with a pod, Service or namespace, which its owner sees as a Kubernetes Event.</summary>
internal sealed record SyncWarning(string Kind, string? Namespace, string Name, string? Uid, string Reason, string Message)
{
    private const int MaxMessageLength = 1000;

    public static SyncWarning On(IMetadata<V1ObjectMeta> item, string reason, string message) => new(
        item switch { V1Pod => V1Pod.KubeKind, V1Service => V1Service.KubeKind, _ => V1Namespace.KubeKind },
        item.Namespace(), item.Name(), item.Uid(), reason, message[..Math.Min(message.Length, MaxMessageLength)]);
}
