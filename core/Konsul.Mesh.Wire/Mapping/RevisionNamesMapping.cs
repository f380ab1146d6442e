using System.Collections.Immutable;

namespace Konsul.Mesh.Wire.Mapping;

/// <summary>Bounds a proxy's revision names, each of which is a series in its metrics.</summary>
public static class RevisionNamesMapping
{
    public const int MaxNames = 8;

    /// <param name="names">Newest first.</param>
    public static ImmutableArray<string> Limit(IEnumerable<string> names) => [.. names.Distinct(StringComparer.Ordinal).Take(MaxNames)];
}
