using Konsul.Mesh.Wire.Directories;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Wire.Caching;

/// <summary>The cached resources, or an error. Both are null if the file does not exist.</summary>
public readonly record struct CacheRead(IReadOnlyList<DeltaResponse>? Resources, string? Error, ServiceDirectory? Directory = null)
{
    /// <summary>The revision names that were shown with the resources.</summary>
    public IReadOnlyList<string>? Revisions { get; init; }
}
