namespace Konsul.Mesh.Contracts.Routes;

/// <summary>The routes that find faults. They work from one server's state when there is no leader.</summary>
public static class DiagnosisRoutes
{
    public static readonly MeshRoute Check = new("GET", "/v1/mesh/check", "checkMesh")
    {
        Summary = "Checks the servers, the proxies and the configuration, and gives a fix for each problem. Without `ns` it covers all "
            + "namespaces.",
        Permission = "The checks of the servers and of Kubernetes need `operator:read`, and that of peerings needs `peering:read`; "
            + "otherwise they are skipped. The others cover the services that the token may read. A skipped check is no failure, so "
            + "`Success` is true for a token that may read nothing.",
        Response = MeshJson.Default.MeshCheckReport,
    };

    public static readonly MeshRoute Explain = new("GET", "/v1/mesh/explain", "explainCall")
    {
        Summary = "Follows a call through its source, upstream, route, endpoints, intention and rate limit, and compares it with recent "
            + "traffic.",
        Permission = "The token needs `service:read` on both services. For a source at a peer, `peering:read` takes the place of the "
            + "source's permission.",
        Parameters =
        [
            new("source", "This is the calling service, `SERVICE@PEER` or ingress gateway.") { IsRequired = true },
            new("destination", "This is the called service, `SERVICE@PEER`, or `HOST:PORT` outside the mesh.") { IsRequired = true },
            new("method", "This is the HTTP method of the request."),
            new("path", "This is the path of the request, with its query."),
            new("header", "This is a request header as `NAME:VALUE`, and may be repeated. With this or `jwt`, the request has no other "
                + "headers.")
            {
                IsRepeatable = true,
            },
            new("jwt", "This assumes a valid JWT, given as `PROVIDER` or as `PROVIDER=CLAIMS` with a JSON object."),
        ],
        Response = MeshJson.Default.CallExplanation,
    };
}
