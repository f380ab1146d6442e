using k8s;
using k8s.Models;

namespace Konsul.Mesh.Kubernetes.Runtime;

/// <summary>Single objects of the types that are too many or too sensitive to cache whole, such as Secrets.</summary>
internal interface IObjectSource
{
    /// <param name="item">Null if it does not exist.</param>
    /// <returns>False while that is not known yet.</returns>
    bool TryGet<T>(string ns, string name, out T? item) where T : class, IKubernetesObject<V1ObjectMeta>;
}
