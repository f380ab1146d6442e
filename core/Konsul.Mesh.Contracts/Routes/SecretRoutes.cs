namespace Konsul.Mesh.Contracts.Routes;

/// <summary>The route by which sidecars receive secrets.</summary>
public static class SecretRoutes
{
    public static readonly MeshRoute Deliver = new("GET", "/v1/mesh/secrets", "deliverSecrets")
    {
        Summary = "Returns the secrets of the calling service. This is a blocking query, and it is never forwarded to another datacenter. "
            + "The namespace is that of the caller, so the route takes no `ns`.",
        Permission = "The client must present the service's mesh certificate, and the token needs `service:write` on that service. The "
            + "response has the secrets under `services/NAMESPACE/SERVICE/` and those on which the token has `secret:read`.",
        Parameters =
        [
            new("prefix", "Only paths with this prefix are returned. It may be repeated.")
            {
                IsRepeatable = true,
            },
            new("index", "The response waits for a change after this `X-Consul-Index`.")
            {
                IsInteger = true,
            },
            new("wait", "This is the longest time to wait, such as `5m`."),
        ],
        TakesNamespace = false,
        Response = MeshJson.Default.IReadOnlyListDeliveredSecret,
    };
}
