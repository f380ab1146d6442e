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
}
