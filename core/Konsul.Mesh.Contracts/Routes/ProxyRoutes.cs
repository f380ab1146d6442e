namespace Konsul.Mesh.Contracts.Routes;

/// <summary>The routes that show proxies.</summary>
public static class ProxyRoutes
{
    /// <summary>On a list that is empty because the token may read none of the connected proxies.</summary>
    public const string AllHiddenHeader = "X-Konsul-All-Proxies-Hidden";

    public static readonly MeshRoute List = new("GET", "/v1/mesh/proxies", "listProxies")
    {
        Summary = "Lists the proxies that are connected to any reachable server of the datacenter, sorted by ID. The default namespace "
            + "lists the proxies of all namespaces.",
        Permission = "A proxy is listed if the token has `node:read` and `service:read` on it. With `proxy`, the token also needs to "
            + "read the whole namespace, or `service:write` on the service.",
        Parameters =
        [
            new("proxy", "Only the proxies with this ID are listed, with the versions of their resources."),
            new("consistent", "The header `X-Consul-Index` then gives an index that covers every earlier write, to compare with "
                + "`SyncedIndex`. This needs a leader.") { IsFlag = true },
        ],
        Response = MeshJson.Default.IReadOnlyListProxyConnection,
    };

    public static readonly MeshRoute Targets = new("GET", "/v1/mesh/targets", "listScrapeTargets")
    {
        Summary = "Lists the datacenter's servers and its registered proxies for the `http_sd_configs` of Prometheus. The default "
            + "namespace lists the proxies of all namespaces.",
        Permission = "A target is listed if the token has `node:read` on it, and for a proxy also `service:read`. "
            + "A token that may read none gets 403.",
        Response = MeshJson.Default.IReadOnlyListScrapeTarget,
    };

    public static readonly MeshRoute RateLimits = new("GET", "/v1/mesh/ratelimits", "listProxyRateLimits")
    {
        Summary = "Asks the connected proxies about their rate limits, and waits for up to 2 s. A proxy that has neither a limit nor "
            + "Redis is left out. The default namespace lists the proxies of all namespaces.",
        Permission = "A proxy is listed if the token has `node:read` and `service:read` on it. A limit needs `service:read` on its "
            + "service, and its keys need `service:write`.",
        Parameters = [new("service", "Only the proxies of this service or gateway are asked.")],
        Response = MeshJson.Default.IReadOnlyListProxyRateLimits,
    };
}
