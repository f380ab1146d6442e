using Konsul.Mesh.Proxy.Core.Gateways.Caching;

namespace Konsul.Mesh.Proxy.Core;

/// <summary>An ingress gateway's response cache.</summary>
public sealed partial class ProxyEngine
{
    private readonly ResponseCache? _responseCache;

    /// <summary>Removes the responses that match every argument that is not null.</summary>
    /// <param name="host">As clients send it; case and port are ignored.</param>
    /// <param name="path">An exact path, with any query.</param>
    /// <param name="prefix">The start of a path.</param>
    /// <returns>How many were removed; null when the proxy has no cache.</returns>
    public int? PurgeResponseCache(string? host, string? path, string? prefix) => _responseCache?.Purge(host, path, prefix);
}
