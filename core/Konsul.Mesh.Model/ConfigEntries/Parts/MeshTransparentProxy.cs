using System.Collections.Immutable;

namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>Mesh-wide settings for captured outbound traffic.</summary>
public sealed record MeshTransparentProxy
{
    /// <summary>Reject destinations outside the mesh instead of passing them through.</summary>
    public bool MeshDestinationsOnly { get; init; }

    /// <summary>The same for callers in these namespaces only.</summary>
    public ImmutableArray<string> MeshDestinationsOnlyNamespaces { get; init => field = value.IsDefault ? [] : value; } = [];

    /// <summary>The Destinations of these namespaces capture the traffic of every namespace, and not only their own.</summary>
    public ImmutableArray<string> SharedDestinationNamespaces { get; init => field = value.IsDefault ? [] : value; } = [];
}
