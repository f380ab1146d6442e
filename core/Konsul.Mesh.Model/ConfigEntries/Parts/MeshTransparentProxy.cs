using System.Collections.Immutable;

namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>Mesh-wide settings for captured outbound traffic.</summary>
public sealed record MeshTransparentProxy
{
    /// <summary>Rejects connections to addresses outside the mesh, instead of passing them through.</summary>
    public bool MeshDestinationsOnly { get; init; }

    /// <summary>Rejects those connections only for callers in the listed namespaces.</summary>
    /// <field mark="extension"/>
    public ImmutableArray<string> MeshDestinationsOnlyNamespaces { get; init => field = value.IsDefault ? [] : value; } = [];

    /// <summary>Lists the namespaces whose Destinations capture the traffic of every namespace, and not only their own.</summary>
    /// <field mark="extension"/>
    public ImmutableArray<string> SharedDestinationNamespaces { get; init => field = value.IsDefault ? [] : value; } = [];
}
