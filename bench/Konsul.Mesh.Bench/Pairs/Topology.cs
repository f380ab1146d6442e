namespace Konsul.Mesh.Bench.Pairs;

/// <summary>The roles of a pair's proxies.</summary>
internal enum Topology
{
    /// <summary>Two sidecars in front of an HTTP/1.1 app.</summary>
    Http,

    /// <summary>Two sidecars in front of a gRPC app.</summary>
    Grpc,

    /// <summary>An ingress gateway with TLS, host routing and header edits, and the sidecar of an HTTP/1.1 app.</summary>
    Ingress,

    /// <summary>Two sidecars with the <see cref="IncidentRules"/>, in front of an HTTP/1.1 app.</summary>
    Incident,

    /// <summary>A Gateway that does the work of <see cref="Ingress"/> for an app without a sidecar. The inbound proxy idles.</summary>
    Gateway,

    /// <summary>A <see cref="Gateway"/> that asks an HTTP authorizer about each request, by the <see cref="AuthorizerRules"/>.</summary>
    Authorizer,

    /// <summary>A sidecar, and a terminating gateway in front of an external HTTP/1.1 service.</summary>
    Egress,

    /// <summary>Two sidecars in front of an app that echoes WebSocket messages.</summary>
    WebSocket,
}
