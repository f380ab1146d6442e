namespace Konsul.Mesh.Proxy.Core.Gateways.Caching;

/// <summary>A request to the origin whose response may be stored.</summary>
/// <param name="resource">From <see cref="CacheKey.OfResource"/>.</param>
/// <param name="host">Normalized, for purges.</param>
/// <param name="path">Normalized and without the query, for purges.</param>
internal sealed class CacheFill(string resource, string host, string path)
{
    /// <summary>The output cache tag by which the store finds this fill.</summary>
    public string Tag { get; } = Guid.NewGuid().ToString();

    public string Resource => resource;

    public string Host => host;

    public string Path => path;

    /// <summary>Null until a storable response has begun.</summary>
    public Variant? Response { get; set; }

    /// <summary>Guarded by a lock on this object.</summary>
    public bool IsPurged { get; set; }

    /// <param name="Key">From the response's own Vary, so it may differ from the key that was looked up.</param>
    /// <param name="Vary">Request header names.</param>
    /// <param name="Generated">When its age was zero.</param>
    /// <param name="Lifetime">Counted from <paramref name="Generated"/>.</param>
    public sealed record Variant(string Key, string[] Vary, DateTimeOffset Generated, TimeSpan Lifetime);
}
