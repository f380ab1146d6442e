namespace Konsul.Mesh.Proxy.Core.Gateways.Caching;

/// <summary>What a client asked for, by which responses are invalidated and purged. All parts are normalized.</summary>
/// <param name="Query">Empty, or with its question mark.</param>
internal readonly record struct CacheUrl(string Host, string Path, string Query)
{
    public long Bytes => sizeof(char) * (Host.Length + Path.Length + Query.Length);
}
