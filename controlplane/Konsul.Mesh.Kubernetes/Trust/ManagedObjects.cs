using System.Net;
using k8s;
using k8s.Autorest;
using k8s.Models;

namespace Konsul.Mesh.Kubernetes.Trust;

/// <summary>The objects that the controller puts into other namespaces.</summary>
internal static class ManagedObjects
{
    /// <summary>The field manager, the value of the managed-by label, and the name of the chart's ClusterRole.</summary>
    public const string Manager = "konsul-controller";

    public const string ManagedByLabel = "app.kubernetes.io/managed-by";

    /// <summary>The chart's ClusterRole, so that the garbage collector removes the objects with the release. Empty without it.</summary>
    private static async Task<V1OwnerReference[]> OwnersAsync(IKubernetes client, CancellationToken cancellationToken)
    {
        try
        {
            var role = await client.RbacAuthorizationV1.ReadClusterRoleAsync(Manager, cancellationToken: cancellationToken);
            return [new() { ApiVersion = "rbac.authorization.k8s.io/v1", Kind = V1ClusterRole.KubeKind, Name = Manager, Uid = role.Uid() }];
        }
        catch (HttpOperationException e) when (e.Response.StatusCode is HttpStatusCode.NotFound or HttpStatusCode.Forbidden)
        {
            return [];
        }
    }

    /// <summary>A server-side apply, which RBAC can restrict to one name even when it creates the object.</summary>
    public static async Task<V1Patch> ApplyPatchAsync<T>(IKubernetes client, T item, string name, CancellationToken cancellationToken)
        where T : IKubernetesObject<V1ObjectMeta>
    {
        item.Initialize();
        item.Metadata = new()
        {
            Name = name,
            Labels = new Dictionary<string, string> { [ManagedByLabel] = Manager },
            OwnerReferences = await OwnersAsync(client, cancellationToken),
        };
        return new V1Patch(KubernetesJson.Serialize(item), V1Patch.PatchType.ApplyPatch);
    }

    /// <summary>Nothing can be created in a namespace that is being deleted.</summary>
    public static bool IsGone(V1Namespace? ns) => ns is null || ns.DeletionTimestamp() is not null;
}
