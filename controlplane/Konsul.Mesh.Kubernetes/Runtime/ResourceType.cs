namespace Konsul.Mesh.Kubernetes.Runtime;

/// <summary>A Kubernetes resource type. The core group is "".</summary>
internal sealed record ResourceType(string Group, string Version, string Plural)
{
    /// <summary>A version with the same fields, which is used where the CRD does not serve <see cref="Version"/>.</summary>
    public string? OtherVersion { get; init; }

    public IEnumerable<string> Versions => OtherVersion is null ? [Version] : [Version, OtherVersion];

    /// <summary>Restricts an informer to the objects of this name, which RBAC can grant with resourceNames.</summary>
    public string? Name { get; init; }

    /// <summary>Restricts an informer to one namespace.</summary>
    public string? Namespace { get; init; }

    /// <summary>Restricts an informer that has no <see cref="Name"/> to the objects that match.</summary>
    public string? FieldSelector { get; init; }

    /// <summary>Whether it counts as empty if it may not be listed, as with roles that were written for an earlier version.</summary>
    public bool IsOptional { get; init; }

    /// <summary>Whether it comes from a CustomResourceDefinition, which may not be installed.</summary>
    public bool IsCustom => Group is not ("" or "apps" or "discovery.k8s.io");

    public override string ToString() => Group.Length == 0 ? Plural : $"{Plural}.{Group}";
}
