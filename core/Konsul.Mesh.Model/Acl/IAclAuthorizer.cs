namespace Konsul.Mesh.Model.Acl;

/// <summary>What the holder of a token may do. Immutable, so one may be asked for as long as an answer is put together.</summary>
public interface IAclAuthorizer
{
    /// <param name="resource">What it is about.</param>
    /// <param name="access">What is to be done to it.</param>
    /// <param name="name">
    /// A <see cref="QualifiedName"/> for services and intentions, a <see cref="NamespacedKey"/> for keys and sessions; empty for
    /// cluster-wide resources.
    /// </param>
    bool Allows(AclResource resource, AclAccess access, string name = "");

    /// <summary>Whether it holds for every name that begins with the prefix: a recursive delete, a list.</summary>
    /// <remarks>For services and intentions, "" covers every namespace and "prod/" or "default/" one.</remarks>
    bool AllowsPrefix(AclResource resource, AclAccess access, string prefix);

    /// <summary>Whether it holds for at least one name there may be: listing nodes or services before they are filtered.</summary>
    bool AllowsAny(AclResource resource, AclAccess access);

    /// <summary>Whether it holds for at least one name in a namespace.</summary>
    bool AllowsAnyIn(AclResource resource, AclAccess access, string ns) => AllowsAny(resource, access);
}
