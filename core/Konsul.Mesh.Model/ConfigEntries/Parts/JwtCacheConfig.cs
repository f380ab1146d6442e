namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>The cache of verified JWTs.</summary>
public sealed record JwtCacheConfig
{
    /// <summary>
    /// Sets how many verified tokens each proxy remembers for this provider. Zero turns the cache off, and so does a <c>CacheConfig</c>
    /// without <c>Size</c>. A proxy's memory limit also bounds the tokens of all providers together.
    /// </summary>
    /// <field default="`0`"/>
    public int Size { get; init; }
}
