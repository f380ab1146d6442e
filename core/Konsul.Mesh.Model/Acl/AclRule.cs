namespace Konsul.Mesh.Model.Acl;

/// <summary>One rule of a policy.</summary>
/// <param name="Resource">What it is about.</param>
/// <param name="Name">The name or the prefix; empty, and a prefix, for resources of the whole cluster.</param>
/// <param name="IsPrefix">Holds for every name that begins so.</param>
/// <param name="Level">What it grants.</param>
public readonly record struct AclRule(AclResource Resource, string Name, bool IsPrefix, AclLevel Level)
{
    /// <summary>Null for a top-level rule.</summary>
    public AclScope? Scope { get; init; }

    /// <summary>A top-level rule of a built-in policy, which counts as written in every namespace.</summary>
    public bool IsGlobal { get; init; }
}
