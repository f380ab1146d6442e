using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.Model.Acl;

public static class NodeVisibility
{
    /// <summary>Whether a token may read a node. A pod's node also requires read access to some service in the pod's namespace.</summary>
    public static bool AllowsNode(this IAclAuthorizer authorizer, Node node) =>
        authorizer.Allows(AclResource.Node, AclAccess.Read, node.Name)
        && (!node.Meta.TryGetValue(KubernetesCatalog.NamespaceKey, out var ns)
            || authorizer.AllowsAnyIn(AclResource.Service, AclAccess.Read, ns));
}
