namespace Konsul.Mesh.Proxy.Core.Gateways.Caching;

/// <summary>A response from the moment that its request goes to the origin, so that an invalidation also finds it on its way.</summary>
/// <param name="resource">From <see cref="CacheKey.OfResource"/>.</param>
internal sealed class CacheEntry(string resource, CacheUrl url)
{
    public string Resource => resource;

    public CacheUrl Url => url;

    /// <summary>Null until it is stored. It follows the response's own Vary, so it may differ from the key that was looked up.</summary>
    public string? Key { get; set; }

    public StoredResponse? Response { get; set; }
}
