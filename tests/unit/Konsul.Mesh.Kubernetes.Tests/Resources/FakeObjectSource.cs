using k8s;
using k8s.Models;
using Konsul.Mesh.Kubernetes.Runtime;

namespace Konsul.Mesh.Kubernetes.Tests.Resources;

internal sealed class FakeObjectSource : IObjectSource
{
    /// <summary>The last of a type and name counts.</summary>
    public List<IKubernetesObject<V1ObjectMeta>> Items { get; } = [];

    public bool IsSynced { get; set; } = true;

    public bool TryGet<T>(string ns, string name, out T? item)
        where T : class, IKubernetesObject<V1ObjectMeta>
    {
        item = Items.OfType<T>().LastOrDefault(i => IsSynced && (i.Namespace(), i.Name()) == (ns, name));
        return IsSynced;
    }
}
