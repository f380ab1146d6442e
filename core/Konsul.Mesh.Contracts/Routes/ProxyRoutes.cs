namespace Konsul.Mesh.Contracts.Routes;

/// <summary>The route that shows connected proxies.</summary>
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
}
