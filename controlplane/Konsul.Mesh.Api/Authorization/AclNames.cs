using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Acl;

namespace Konsul.Mesh.Api.Authorization;

/// <summary>The names that rules and refusals speak of.</summary>
internal static class AclNames
{
    /// <summary>Whether rules about a resource name one of many.</summary>
    public static bool HasNames(AclResource resource) =>
        resource is not (AclResource.Acl or AclResource.Keyring or AclResource.Mesh or AclResource.Operator or AclResource.Peering);

    /// <summary>A name for a sentence: a key of another namespace stands behind that namespace's name.</summary>
    public static string Shown(AclResource resource, string name) =>
        resource == AclResource.Service && QualifiedName.Split(name) is (Names.DefaultNamespace, var bare) ? bare
        : NamespacedKey.Split(name) is { Namespace.Length: > 0 } key ? $"{key.Namespace}/{key.Name}"
        : name;
}
